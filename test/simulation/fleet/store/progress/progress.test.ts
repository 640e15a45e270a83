import { expect } from 'chai'
import { progressStories, violationOf } from './stories.ts'

describe('a simulated fleet with one fault that lasts', function () {
  this.timeout(120_000)

  for (const [index, { name, isLong }] of progressStories.entries())
    if (!isLong) it(name, async () => expect((await violationOf(index))?.message).to.equal(undefined))
})
