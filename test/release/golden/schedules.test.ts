/** The state of a schedule as releases write it. Processes of several releases take turns with one schedule. */
import { expect } from 'chai'
import { BehaviorSubject } from 'rxjs'
import { text } from '../../../lib/index.ts'
import { Schedule } from '../../../lib/recipes/index.ts'
import { openEnsemble } from '../../../lib/testing/index.ts'
import { refused } from '../../support/refusal.ts'

const STATE =
  '"since":60000,"cron":"0 0 1 1 *","timeZone":"UTC",' +
  '"last":{"due":60000,"attempt":1,"began":60001,"by":"web-1:7","ended":60002,"outcome":"failed","error":"502"}'
const tally = (due: number) => `"tally":{"due":${due},"failures":5,"consecutiveFailures":2,"succeeded":7000}`
const next = (since: number) => `"next":{"since":${since},"due":120000}`

describe('the state of a schedule', () => {
  it('is switched off by the cron `off`, after which no earlier run is made', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1 })
    const zk = await ensemble.client(1, { codec: text })
    const read = async () => JSON.parse((await zk.get('/report/state')).value!)
    await zk.create('/report/state', '{"since":60000,"cron":"off","timeZone":"UTC"}', { parents: true })
    const cron$ = new BehaviorSubject<string | undefined>('0 0 1 1 *')
    ;(await Schedule.open(zk, '/report', cron$)).run(() => undefined).catch(() => undefined)
    await ensemble.advance(1000)
    expect(await read())
      .to.include({ cron: '0 0 1 1 *' })
      .and.not.have.property('last')
    cron$.next(undefined)
    await ensemble.advance(1000)
    const { cron, since, next } = await read()
    expect([cron, next]).to.deep.equal(['off', { since }])
  })

  it('has the request and the triggered run of release 0.14, which are both made', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1 })
    const zk = await ensemble.client(1, { codec: text })
    const state =
      '{"since":1699999990123,"cron":"0 0 1 1 *","timeZone":"UTC",' +
      '"running":{"due":1699999990123,"attempt":1,"began":1699999990123,"by":"web-1:7"},' +
      '"tally":{"failures":0,"consecutiveFailures":0},"next":{"since":1699999990123,"due":1704067200000,"off":true}}'
    await zk.create('/report/state', state, { parents: true })
    await zk.create('/report/trigger')
    await zk.create('/report/leader/_c_00000000-0000-4000-a000-000000000000-trigger-lock-0000000000', 'web-1:7', {
      parents: true,
    })
    const schedule = await Schedule.open(zk, '/report', '0 0 1 1 *')
    await refused(schedule.trigger(), 'SCHEDULE_OFF')
    await zk.delete('/report/leader', { recursive: true })
    const runs: [isOfState: boolean, attempt: number][] = []
    schedule.run(({ due, attempt }) => runs.push([due.getTime() === 1699999990123, attempt])).catch(() => undefined)
    await ensemble.advance(1000)
    expect(runs).to.deep.equal([
      [true, 2],
      [false, 1],
    ])
    expect(await zk.getChildren('/report')).to.deep.equal(['leader', 'state'])
    expect((await zk.getChildren('/report/leader')).join()).to.match(/^_c_[\da-f-]{36}-trigger-lock-\d{10}$/)
  })

  const states = [
    ['release 0.5', `{${STATE}}`, [1, 1, 0], false],
    ['release 0.6', `{${STATE},${tally(60_000)},${next(60_000)}}`, [5, 2, 7], true],
    ['release 0.5 after 0.6', `{${STATE},${tally(30_000)},${next(30_000)}}`, [6, 3, 7], false],
  ] as const
  for (const [writer, state, [failures, consecutive, succeeded], hasNext] of states)
    it(`gives metrics and is continued, as ${writer} writes it`, async () => {
      await using ensemble = await openEnsemble(1, { seed: 1 })
      const zk = await ensemble.client(1, { codec: text })
      await zk.create('/report/state', state, { parents: true })
      const figures = async () => {
        const metrics = await ensemble.peers.get(1)!.metrics()
        const names = ['failures_total', 'consecutive_failures', 'last_success_timestamp_seconds'] as const
        const values = names.map(name => metrics[`vivarium_schedule_${name}`].samples[0]?.value)
        return [...values, metrics.vivarium_schedule_overdue_seconds.samples.length > 0]
      }
      expect(await figures()).to.deep.equal([failures, consecutive, succeeded, hasNext])
      const schedule = await Schedule.open(zk, '/report', '0 0 1 1 *')
      schedule.run(() => Promise.reject(new Error('502'))).catch(() => undefined)
      await ensemble.advance(1000)
      expect(await figures()).to.deep.equal([failures + 1, consecutive + 1, succeeded, true])
    })
})
