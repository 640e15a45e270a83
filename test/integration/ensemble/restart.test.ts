/** D11: a member on disk remembers over a restart how far its log is committed. */
import { cp, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'chai'
import { connect, Peer, type PeerOptions, text } from '../../../lib/index.ts'
import { memory, memoryNetwork } from '../../../transports/memory/index.ts'
import { commitPointIn, memoryStorage } from '../../support/peers/storages.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { until } from '../../support/until.ts'

const members = { 1: 'memory://1', 2: 'memory://2', 3: 'memory://3' }
/** More than the core applies in one step. */
const WRITES = 2500

describe('a member that restarts', function () {
  this.timeout(30_000)
  let root: string
  let network = memoryNetwork()
  const open: Peer[] = []

  const place = (name: number | string): string => join(root, String(name))
  async function start(id: number, more: Partial<PeerOptions> = { dataDir: place(id) }): Promise<Peer> {
    const peer = await Peer.open({ id, members, transport: memory({ network, name: String(id) }), ...more })
    open.push(peer)
    return peer
  }
  async function serving(...ids: number[]): Promise<Peer[]> {
    const peers = await Promise.all(ids.map(id => start(id)))
    await Promise.all(peers.map(peer => peer.serving({ timeout: 20_000 })))
    return peers
  }
  /** Resolves when all of `peers` have applied the writes. */
  async function write(peers: readonly Peer[], count: number): Promise<bigint> {
    const zk = await peers[0]!.client({ codec: text })
    await zk.create('/orders', 'stored')
    for (let n = 0; n < count; n += 100)
      await Promise.all(Array.from({ length: 100 }, (_, at) => zk.create(`/orders/${n + at}`)))
    await zk.close()
    const { zxid } = peers[0]!.view
    await until('all have applied the writes', () => peers.every(({ view }) => view.zxid === zxid))
    return zxid
  }
  const closeAll = () => Promise.all(open.splice(0).map(peer => peer.close()))

  beforeEach(() => {
    root = testFolder()
    network = memoryNetwork()
  })
  afterEach(async () => {
    await closeAll()
  })

  it('D11: without a majority shows all that it had applied, to its view and to read-only clients', async () => {
    const zxid = await write(await serving(1, 2, 3), WRITES)
    await closeAll()
    for (const id of [2, 3]) {
      const { view } = await start(id)
      expect(view.zxid).to.equal(zxid)
      expect(view.children('/orders')).to.have.length(WRITES)
      await closeAll()
    }
    const readOnly = { readOnlyModeEnabled: true, localSessionsEnabled: true }
    const peer = await start(1, { ...readOnly, dataDir: place(1), clientPort: { host: '127.0.0.1', port: 0 } })
    await using zk = await connect(`127.0.0.1:${peer.clientPort!.port}`, { codec: text, readOnly: true })
    expect((await zk.get('/orders')).value).to.equal('stored')
  })

  it('D11: has its commit point on disk without a close, when the writes have stopped', async () => {
    const zxid = await write(await serving(1, 2, 3), 100)
    for (const id of [1, 2, 3]) await until('it is on disk', async () => (await commitPointIn(place(id))) === zxid)
  })

  it('D11: stops with HISTORY_CONFLICT at every start, if it has the only copy of acknowledged writes', async () => {
    await serving(1, 2, 3)
    await closeAll()
    await cp(place(2), place('older'), { recursive: true })
    await write(await serving(1, 2), 100)
    await closeAll()
    await rm(place(2), { recursive: true })
    await cp(place('older'), place(2), { recursive: true })
    // Like the snapshot of a volume, it then passes for the original.
    await rm(join(place(2), 'inode'))
    await serving(2, 3)
    for (let round = 0; round < 2; round++) {
      const last = await start(1)
      await until('it has failed', () => last.status.state === 'failed')
      expect(last.status.error?.code).to.equal('HISTORY_CONFLICT')
      expect(last.view.children('/orders')).to.have.length(100)
      await last.close()
    }
  })

  it('E7: forms no quorum without an acknowledged write, if it starts from an older copy of its files', async () => {
    await serving(1, 2, 3)
    await closeAll()
    await cp(place(2), place('older'), { recursive: true })
    await write(await serving(1, 2), 100)
    await closeAll()
    await rm(place(2), { recursive: true })
    await cp(place('older'), place(2), { recursive: true })
    const [copy, stale] = await Promise.all([start(2), start(3)])
    await until('they have met', () => stale.health().causes.some(({ code }) => code === 'voter-damaged'))
    expect(copy.health().causes[0]!.message).to.match(/copy of files.*delete the file "inode"/)
    await Promise.all([serving(1), copy.serving(), stale.serving()])
    expect(copy.view.children('/orders')).to.have.length(100)
    await closeAll()
    await serving(2, 3)
  })

  it('E7: serves from copies of all directories, and then needs only a quorum', async () => {
    await write(await serving(1, 2, 3), 100)
    await closeAll()
    for (const id of [1, 2, 3]) {
      await rename(place(id), place(`old-${id}`))
      await cp(place(`old-${id}`), place(id), { recursive: true })
    }
    for (const peer of await serving(1, 2, 3)) expect(peer.view.children('/orders')).to.have.length(100)
    await closeAll()
    await serving(1, 2)
  })

  it('needs a leader to apply its log if its storage keeps no commit point', async () => {
    const storage = Object.assign(memoryStorage(), { markCommitted: undefined })
    const [first] = await Promise.all([start(1, { storage }), serving(2, 3)])
    await write([first], 100)
    await closeAll()
    const again = await start(1, { storage })
    expect(again.view.exists('/orders')).to.equal(false)
    await serving(2)
    await again.serving({ timeout: 20_000 })
    expect(again.view.children('/orders')).to.have.length(100)
  })
})
