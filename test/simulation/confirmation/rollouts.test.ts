import { expect } from 'chai'
import { deployments, stories, violationOf } from './rollouts.ts'

const { TEST_SEED = '1' } = process.env
const IN_GATE = ['a rollout on PostgreSQL', 'a member that is cut off on disks']

describe('W24: services that change their settings twice a second', function () {
  this.timeout(300_000)

  for (const story of Object.keys(stories) as (keyof typeof stories)[])
    for (const deployment of Object.keys(deployments) as (keyof typeof deployments)[]) {
      const name = `${story} on ${deployment}`
      it(`go on through ${name}${IN_GATE.includes(name) ? '' : ' @long'}`, async () => {
        const violation = await violationOf(story, deployment, Number(TEST_SEED))
        expect(violation?.row, violation?.message).to.equal(undefined)
      })
    }
})
