/** `peer.client({ wait: false })` at the start of a peer: on real disks and threads, and with an empty replica. */

import { join } from 'node:path'
import { expect } from 'chai'
import { firstValueFrom } from 'rxjs'
import { json, Peer, type PeerOptions, settings } from '../../../lib/index.ts'
import { openEnsemble } from '../../../lib/testing/index.ts'
import { memory, memoryNetwork } from '../../../transports/memory/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { record } from '../../support/peers/observations.ts'
import { refused } from '../../support/refusal.ts'
import { testFolder } from '../../support/temporary-folders.ts'

const defaults = { retries: 0 }
const starting = { codec: json, wait: false, onExpiry: 'renew', timeout: 100_000 } as const

describe('a service that starts without a quorum', function () {
  this.timeout(120_000)
  const peers: Peer[] = []
  let root: string

  async function open(options: PeerOptions): Promise<Peer> {
    const peer = await Peer.open(options)
    peers.push(peer)
    return peer
  }
  const closeAll = () => Promise.all(peers.splice(0).map(peer => peer.close()))

  beforeEach(() => {
    root = testFolder()
  })
  afterEach(async () => {
    await closeAll()
  })

  it('C27: has its last settings in a peer that has joined, and runs in a thread', async () => {
    const [voterPort, port] = await freePorts(2)
    const secret = 'a secret of the test only'
    const longTimeouts = {
      sessionTimeoutMinMs: 60_000,
      sessionTimeoutMaxMs: 60_000,
      syncLimitTicks: 60,
      initLimitTicks: 60,
    }
    const openVoter = () =>
      open({
        ...longTimeouts,
        dataDir: join(root, '1'),
        transport: tcp({ port: voterPort!, secret }),
        bootstrap: 'single',
      })
    const openJoined = (thread: boolean) =>
      open({
        ...longTimeouts,
        dataDir: join(root, '2'),
        transport: tcp({ port: port!, secret }),
        join: `tcp://127.0.0.1:${voterPort}`,
        thread,
      })
    await openVoter()
    const first = await openJoined(false)
    await (await first.client({ codec: json, timeout: 100_000 })).create('/config', { retries: 1 })
    await first.close()
    await closeAll()

    const zk = await (await openJoined(true)).client(starting)
    const config = await settings(zk, '/config', { defaults })
    expect([config.value, await firstValueFrom(config.state$)]).to.deep.equal([{ retries: 1 }, 'stale'])
    expect(await firstValueFrom(zk.data$('/config'))).to.deep.include({ value: { retries: 1 }, stale: true })
    const written = zk.set('/config', { retries: 2 })
    await openVoter()
    await written
    expect(config.value).to.deep.equal({ retries: 2 })
  })

  it('C27: takes an empty replica for unknown, and reports no znode as missing', async () => {
    const members = { 1: 'memory://1', 2: 'memory://2', 3: 'memory://3' }
    const network = memoryNetwork()
    const member = (id: number) =>
      open({ id, members, dataDir: ':memory:', transport: memory({ network, name: `${id}` }), historyKept: {} })
    const zk = await (await member(1)).client(starting)
    const streams = [zk.data$('/config'), zk.children$('/'), zk.subtree$('/config'), zk.changes$('/config')]
    const recorded = streams.map(stream => record<unknown>(stream))
    const config = await settings(zk, '/config', { defaults })
    await refused(zk.history('/config', { timeout: 50 }), 'CONNECTION_LOSS')
    expect([config.value, await firstValueFrom(config.state$)]).to.deep.equal([defaults, 'loading'])
    expect(recorded.flatMap(({ values }) => values)).to.deep.equal([])
    await Promise.all([member(2), member(3)])
    expect(await firstValueFrom(zk.data$('/config'))).to.include({ exists: false })
    await firstValueFrom(zk.changes$('/config'))
  })

  it('C27, D11: shows no state from before its commit point while it applies a long log', async () => {
    await using ensemble = await openEnsemble(3, { seed: 1 })
    const writer = await ensemble.client(1, { codec: json })
    await writer.create('/config', { retries: 0 })
    // More than the core applies in one step.
    await Promise.all(Array.from({ length: 1200 }, (_, at) => writer.set('/config', { retries: at + 1 })))
    await ensemble.advance(200)
    for (const id of [1, 2, 3]) ensemble.kill(id)
    const peer = await ensemble.restart(1)
    const zk = await peer.client(starting)
    const data = record(zk.data$('/config'))
    const snapshots = record(zk.changes$('/config'))
    expect(peer.view.get('/config')?.stat.version ?? 0).to.be.below(1200)
    await ensemble.advance(1000)
    expect(data.values.map(({ value }) => value)).to.deep.equal([{ retries: 1200 }])
    expect(snapshots.values.map(({ zxid }) => zxid)).to.deep.equal([peer.view.zxid])
  })
})
