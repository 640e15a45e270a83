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

  it('with --wait, ends with the run, and fails with its error', async () => {
    const peers = await openPeers(1, { clientPort: { host: '127.0.0.1', port: 0 } })
    const env = { VIVARIUM_SERVER: serversOf(peers) }
    const run = (...flags: string[]) => vivarium(['schedule', 'trigger', '/report', '--wait', ...flags], { env })
    const zk = await peers[0]!.client({ sessionTimeoutMs: 40_000 })
    const schedule = await Schedule.open(zk, '/report', '0 0 1 1 *', { name: 'web-1' })
    const stop = new AbortController()
    let runs = 0
    const running = schedule.run(() => ++runs === 3 && Promise.reject(new Error('disk full')), { signal: stop.signal })
    await schedule.trigger({ wait: true })
    const done = await run('--json')
    expect([done.code, runs], done.stderr).to.deep.equal([0, 2])
    expect(JSON.parse(done.stdout)).to.include({ path: '/report', outcome: 'done', by: 'web-1' })
    const failed = await run()
    expect([failed.code, failed.stdout]).to.deep.equal([1, ''])
    expect(failed.stderr).to.include('JOB_FAILED: the run of /report has failed: disk full')
    stop.abort()
    await running
  })
})
