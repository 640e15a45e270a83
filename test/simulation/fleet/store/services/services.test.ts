import { expect } from 'chai'
import { serviceStories, violationOf } from './stories.ts'

describe('a simulated fleet of several services', function () {
  this.timeout(120_000)

  for (const [index, { name }] of serviceStories.entries())
    it(name, async () => expect((await violationOf(index))?.message).to.equal(undefined))
})
