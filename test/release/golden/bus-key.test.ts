/** What release 0.6 stores and sends about the key of a bus, and its frame for the code of a handler's error. */
import { expect } from 'chai'
import { planImport } from '../../../lib/cli/migration/ensemble-plan.ts'
import { EMPTY_ZNODE } from '../../../lib/cli/migration/tree-copy.ts'
import { internalsOf } from '../../../lib/client/session/client-internals.ts'
import { FleetSecrets } from '../../../lib/host/links/fleet-secrets.ts'
import { text } from '../../../lib/index.ts'
import { ZERO } from '../../../lib/model/zxid.ts'
import { decodeReportFrame } from '../../../lib/platform/transport/report-frame.ts'
import { Bus } from '../../../lib/recipes/index.ts'
import { openEnsemble } from '../../../lib/testing/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { VirtualClock } from '../../support/virtual-clock.ts'
import { earlierInstance } from './earlier-instance.ts'

const KEY = '7'.repeat(64)
const ACCESS =
  '{"keySha256":"c0b6304bd6ce9b3e65150392c91a3aa76803a59c29e46f9fb2b9aac235e58386",' +
  '"fleet":"8b2fc7da8fc10f3e","secrets":["57576d13ef114ab1"]}'
const REPORT = { fleet: '8b2fc7da8fc10f3e', secrets: ['57576d13ef114ab1'], isComplete: true }
const FRAME = 'VIVA\x0a\x01{"secrets":{"epoch":5,"own":["57576d13ef114ab1"],"all":["57576d13ef114ab1"]}}'

describe('a bus of release 0.6', () => {
  it('gets the same ids for its fleet and its secret, also after a recovery', () => {
    const clock = new VirtualClock()
    const sent: string[] = []
    const link = { peer: 2, protocolHighest: 6, sendFrame: (frame: Uint8Array) => sent.push(`${Buffer.from(frame)}`) }
    const status = { role: 'leading', serving: true, epoch: 5, appliedList: { founding: 'second<first' } }
    const options = { ensemble: 'shop', clock, transport: tcp({ port: 0, secret: 'the secret of this test' }) }
    const secrets = new FleetSecrets({ options, core: { status }, links: () => [link] } as never)
    secrets.received(link as never, decodeReportFrame(Buffer.from(FRAME))!.secrets!)
    clock.advanceSync(60_000)
    expect([secrets.report(), sent.slice(1)]).to.deep.equal([REPORT, [FRAME]])
    status.epoch += 2
    expect(secrets.report().isComplete, 'in a later epoch').to.equal(false)
    clock.advanceSync(1000)
    expect(secrets.report().isComplete, 'before the members have answered').to.equal(false)
    secrets.close()
    expect(clock.pending).to.equal(0)
  })

  it('reports an incomplete list beside a member that does not answer', () => {
    const clock = new VirtualClock()
    const link = { peer: 2, protocolHighest: 6, sendFrame: () => undefined }
    const status = { role: 'following', leader: 2, epoch: 5, appliedList: { founding: 'first' } }
    const options = { ensemble: 'shop', clock, transport: tcp({ port: 0, secret: 'the secret of this test' }) }
    const secrets = new FleetSecrets({ options, core: { status }, links: () => [link] } as never)
    secrets.received(link as never, decodeReportFrame(Buffer.from(FRAME.replace(']}}', ',"unknown"]}}')))!.secrets!)
    expect(secrets.report()).to.deep.equal({ ...REPORT, isComplete: false })
    secrets.close()
  })

  it('keeps its key', async () => {
    await using ensemble = await openEnsemble(1)
    const zk = await ensemble.client(1, { codec: text })
    internalsOf(zk).fleetSecrets = async () => REPORT
    await zk.create('/bus/key', KEY, { parents: true })
    await zk.create('/bus/key-access', ACCESS)
    await Bus.open(zk, '/bus')
    expect([(await zk.get('/bus/key')).value, (await zk.get('/bus/key-access')).value]).to.deep.equal([KEY, ACCESS])
  })

  it('T4: gets a new key by an import, or keeps that of the target', async () => {
    await using ensemble = await openEnsemble(1)
    const zk = await ensemble.client()
    const planFor = (access: string) => {
      const values = Object.entries({ '/bus': '', '/bus/key': KEY, '/bus/key-access': access })
      const znodes = new Map(values.map(([path, data]) => [path, { ...EMPTY_ZNODE, data }]))
      const options = { acls: true, prune: false, counterGapMax: 0, signal: new AbortController().signal }
      return planImport(zk, { root: '/bus', znodes, zxid: ZERO, epoch: 0, notes: [] }, options)
    }
    expect(`${(await planFor(ACCESS)).creates[1]!.znode.data}`)
      .to.match(/^[\da-f]{64}$/)
      .and.not.equal(KEY)
    expect((await planFor('data of an application')).creates[1]!.znode.data).to.equal(KEY)
    await Bus.open(zk, '/bus')
    expect((await planFor(ACCESS)).sets).to.deep.equal([])
  })

  it('sends the code of an error before the frame that earlier releases know', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1 })
    const { got, send } = await earlierInstance(ensemble, '/bus', { opening: ['06 000000000000 0000'] })
    const bus = await Bus.open(await ensemble.client(), '/bus')
    await bus.serve('echo', () => Promise.reject(Object.assign(new Error('why'), { code: 'FULL' })))
    await send()
    await send('09 000000000001 0006 echo/a')
    expect(got.slice(-2)).to.deep.equal(['13 000000000001 0006 "FULL"', '8d 000000000001 000e HANDLER_FAILEDwhy'])
  })
})
