import { expect } from 'chai'
import { ActivityMeter } from '../../../../lib/host/metrics/activity-meter.ts'
import type { Activity } from '../../../../lib/model/messages/inspection.ts'
import type { MemberAnswer } from '../../../../lib/monitoring/admin/source.ts'
import { activityView } from '../../../../lib/monitoring/admin/views/ensemble-view.ts'

describe('the activity of the last minutes', () => {
  it('has a step for each 2 s, also while the peer is idle, and keeps five minutes', () => {
    const meter = new ActivityMeter()
    meter.timeIs(0)
    meter.current.logged += 3
    meter.timeIs(6500)
    meter.current.logged += 5
    expect(meter.read(7999).logged).to.deep.equal([3, 0, 0])
    expect(meter.read(8000).logged).to.deep.equal([3, 0, 0, 5])
    expect(meter.read(1e12).logged).to.deep.equal(Array(150).fill(0))
  })

  it('takes the writes from the member that has run longest, and the latency from all', () => {
    const answerOf = (role: string, activity: Activity) => ({ report: { role, activity } }) as MemberAnswer
    const restarted = answerOf('leading', { logged: [9000], answered: [3], sumMs: [30], maxMs: [20] })
    const steady = answerOf('following', { logged: [0, 2, 8], answered: [0, 1, 1], sumMs: [0, 4, 2], maxMs: [0, 4, 2] })
    expect(activityView([restarted, steady]).steps).to.deep.equal([
      { writesPerSecond: 0 },
      { writesPerSecond: 1, meanMs: 4, maxMs: 4 },
      { writesPerSecond: 4, meanMs: 8, maxMs: 20 },
    ])
    expect(activityView([{ id: 1, report: undefined, roles: [] }])).to.deep.include({ measured: false, steps: [] })
  })
})
