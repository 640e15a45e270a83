/** `vivarium schedule trigger`, against a peer's client port. */
import { expect } from 'chai'
import { Schedule } from '../../../lib/recipes/index.ts'
import { vivarium } from '../../support/command-line.ts'
import { cleanUp, openPeers, serversOf } from '../../support/peers/admin-site.ts'

describe('vivarium schedule trigger', function () {
  this.timeout(60_000)
  afterEach(cleanUp)

  it('starts a run, and says so if no process runs the job', async () => {
    const peers = await openPeers(1, { clientPort: { host: '127.0.0.1', port: 0 } })
    const run = (...words: string[]) => vivarium(['schedule', ...words], { env: { VIVARIUM_SERVER: serversOf(peers) } })
    const refused = await run('trigger', '/report')
    expect([refused.code, refused.stderr.includes('no process runs a job at /report')]).to.deep.equal([6, true])
    for (const words of [[], ['/report'], ['trigger'], ['triger', '/report']]) {
      const { code, stderr } = await run(...words)
      expect([code, stderr.includes('trigger')], stderr).to.deep.equal([64, true])
    }

    const schedule = await Schedule.open(await peers[0]!.client({ sessionTimeoutMs: 40_000 }), '/report', '0 0 1 1 *')
    const [stop, first] = [new AbortController(), Promise.withResolvers<void>()]
    let runs = 0
    const running = schedule.run(() => (++runs === 1 ? first.resolve() : stop.abort()), { signal: stop.signal })
    await Promise.all([schedule.trigger(), first.promise])
    const { code, stdout } = await run('trigger', '/report', '--json')
    expect([code, JSON.parse(stdout)]).to.deep.equal([0, { path: '/report', triggered: true }])
    await running
  })
})
