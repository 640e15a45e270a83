/** Spans of real peers: with a client in the process, a peer in a thread, and a client over the wire. */
import { execFile } from 'node:child_process'
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { connect, OPEN_ACL_UNSAFE, op, Peer } from '../../../lib/index.ts'
import { root } from '../../support/built.ts'
import { onBuild } from '../../support/children.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { Recorder, TRACEPARENT, TRACESTATE } from './recorder.ts'

describe('tracing with real peers', () => {
  for (const way of ['in the process', 'in a thread', 'over the wire'])
    it(`gives each write its two spans, ${way}`, async () => {
      await using peer = await Peer.open({
        id: 1,
        dataDir: ':memory:',
        thread: way === 'in a thread',
        clientPort: { port: 0 },
      })
      await using zk = await (way === 'over the wire' ? connect(`127.0.0.1:${peer.clientPort!.port}`) : peer.client())
      using seen = new Recorder()
      await zk.create('/a')
      await zk.set('/a', new Uint8Array(3))
      await zk.setAcl('/a', OPEN_ACL_UNSAFE)
      await zk.multi([op.create('/b'), op.check('/a')])
      await zk.sync()
      await zk.delete('/a')
      await zk.delete('/a').catch(() => undefined)
      await zk.reconfigure({ leave: [9] }).catch(() => undefined)
      const spans = await seen.leaderSpans(8)
      expect(spans.map(({ operation }) => operation).join()).to.equal(
        'create,setData,setAcl,multi,sync,delete,delete,reconfig',
      )
      expect(seen.calls).to.have.length(spans.length)
      for (const [index, { zxid, outcome, session }] of seen.calls.entries()) {
        expect(zxid).to.be.a('bigint')
        expect(spans[index]).to.include({ zxid, outcome, session, traceparent: TRACEPARENT, tracestate: TRACESTATE })
        expect(spans[index]!.startTime).to.be.closeTo(Date.now(), 60_000)
      }
      expect(spans[6]!.error).to.be.instanceOf(Error).and.include({ code: 'NO_NODE' })
      expect(seen.events.get(spans[6]!)).to.deep.equal(['start', 'end', 'error', 'asyncStart', 'asyncEnd'])
    })

  it('O2: writes nothing of a context to the disk', async () => {
    const dataDir = testFolder()
    using seen = new Recorder()
    const peer = await Peer.open({ id: 1, dataDir })
    await (await peer.client()).create('/traced-znode')
    const entries = await readdir(dataDir, { recursive: true, withFileTypes: true })
    const logs = entries.filter(({ name }) => name.endsWith('.log'))
    const files = await Promise.all(logs.map(({ parentPath, name }) => readFile(join(parentPath, name), 'latin1')))
    await peer.close()
    expect(seen.leader).to.have.length(1)
    expect(files.join()).to.contain('/traced-znode').and.not.contain(TRACEPARENT.slice(3, 35))
  })

  it('leaves a rejection unhandled that the application does not handle', async () => {
    const program = `
      import { tracingChannel } from 'node:diagnostics_channel'
      import { Peer } from 'vivarium'
      tracingChannel('vivarium:call').asyncEnd.subscribe(() => {})
      const peer = await Peer.open({ id: 1, dataDir: ':memory:' })
      const zk = await peer.client()
      process.on('unhandledRejection', ({ code }) => console.log(code))
      zk.get('/missing')
      await zk.sync()
      await peer.close()`
    const { stdout } = await promisify(execFile)(process.execPath, onBuild(program), { cwd: root })
    expect(stdout).to.equal('NO_NODE\n')
  }).timeout(60_000)
})
