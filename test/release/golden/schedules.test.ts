/** The state of a schedule as releases write it. Processes of several releases take turns with one schedule. */
import { expect } from 'chai'
import { text } from '../../../lib/index.js'
import { Schedule } from '../../../lib/recipes/index.js'
import { openEnsemble } from '../../../lib/testing/index.js'

const STATE =
  '"since":60000,"cron":"0 0 1 1 *","timeZone":"UTC",' +
  '"last":{"due":60000,"attempt":1,"began":60001,"by":"web-1:7","ended":60002,"outcome":"failed","error":"502"}'
const tally = (due: number) => `"tally":{"due":${due},"failures":5,"consecutiveFailures":2,"succeeded":7000}`
const next = (since: number) => `"next":{"since":${since},"due":120000}`

describe('the state of a schedule', () => {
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
