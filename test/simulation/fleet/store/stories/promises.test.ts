import { expect } from 'chai'
import { storeRun } from '../store-run.ts'
import { promises } from './promises.ts'

describe('a fleet whose restore loses writes', function () {
  this.timeout(120_000)

  for (const story of Object.values(promises))
    it(story.name, async () => {
      const { violation } = await storeRun(story, 1)
      expect(violation, violation?.message).to.equal(undefined)
    })
})
