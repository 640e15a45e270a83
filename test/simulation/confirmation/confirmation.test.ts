import { expect } from 'chai'
import { stories, violationOf } from './stories.ts'

const { TEST_SEED = '1' } = process.env

describe('W16: a change is confirmed only if every instance has it', function () {
  this.timeout(120_000)

  for (const name of Object.keys(stories) as (keyof typeof stories)[])
    it(`holds with ${name}`, async () => {
      const violation = await violationOf(name, Number(TEST_SEED))
      expect(violation?.row, violation?.message).to.equal(undefined)
    })
})
