import { pathToFileURL } from 'node:url'
import { testFolder } from '../../support/temporary-folders.ts'
import { expectMove, expectSeed } from './moved-store.ts'

describe('the examples of docs/operating/store.md', function () {
  this.timeout(60_000)
  const folder = testFolder()

  it('move a running fleet', () => expectMove(`${pathToFileURL(folder)}/moved`))

  it('seed a second fleet beside the first', () => expectSeed(`${pathToFileURL(folder)}/seeded`))
})
