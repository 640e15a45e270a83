import { expect } from 'chai'
import { disagreement, NOISE_MS, type StepResult, type View, violations } from './verdict.ts'

describe('the verdict of the fleet test', () => {
  const figures = { name: 'step', tookMs: 1, writes: 1, elections: 0, stopMs: 200, slowestMs: 1, failures: [] }
  const baselines: StepResult[] = [
    { ...figures, expected: { measures: 'failover' } },
    { ...figures, stopMs: 5000, expected: { measures: 'restart' } },
  ]
  const check = (changed: Partial<StepResult>, timing: boolean) =>
    violations({ ...figures, expected: { within: 'failover', electionsMax: 0 }, ...changed }, baselines, timing)

  it('compares a write pause with its own baseline, and only on request', () => {
    expect(check({ stopMs: 200 + NOISE_MS }, true)).to.deep.equal([])
    expect(check({ stopMs: 900 }, true)).to.deep.equal(['step: writes stopped for 900 ms, in a failover for 200 ms'])
    expect(check({ stopMs: 900 }, false)).to.deep.equal([])
  })

  it('always counts elections and failed writes', () => {
    expect(check({ elections: 1, failures: ['CLOSED'] }, false)).to.have.length(2)
  })

  it('finds two leaders, a lagging epoch, a missing voter and a member that is gone', () => {
    const members = [1, 2, 3].map(id => ({ id, role: 'participant' })) as unknown as View['members']
    const view = (id: number) =>
      ({ id, role: id === 1 ? 'leading' : 'following', leader: 1, epoch: 2, members }) as View
    const withThird = (changed: Partial<View>) => disagreement([view(1), view(2), { ...view(3), ...changed }], 3)
    expect(withThird({})).to.equal(undefined)
    expect(withThird({ role: 'leading' })).to.equal('2 peers lead')
    expect(withThird({ epoch: 1 })).to.equal('peer 3 follows another leader')
    expect(withThird({ role: 'observing' })).to.equal('peers 1,2 vote, and 3 should')
    expect(withThird(view(4))).to.equal('peer 1 lists 1,2,3, and 1,2,4 run')
  })
})
