/**
 * D3: the other members repair a member with damaged data before it counts again. A member refuses to start if it is
 * alone, or if its identity or epochs are in doubt.
 */
import { cp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'chai'
import { Peer, text } from '../../../lib/index.ts'
import { memory, memoryNetwork } from '../../../transports/memory/index.ts'
import { contents, refused } from '../../support/refusal.ts'
import { steadyClock } from '../../support/steady-clock.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { until } from '../../support/until.ts'
import { writtenBytes } from '../../support/written-bytes.ts'

const ids = [1, 2, 3]
const members = Object.fromEntries(ids.map(id => [id, `memory://${id}`]))

describe('a damaged member', function () {
  this.timeout(30_000)
  let root: string
  let network = memoryNetwork()
  const open: Peer[] = []

  const place = (id: number): string => join(root, String(id))
  const start = async (id: number): Promise<Peer> => {
    const transport = memory({ network, name: String(id) })
    const peer = await Peer.open({ id, members, transport, dataDir: place(id), tickMs: 100, clock: steadyClock })
    open.push(peer)
    return peer
  }
  const closeAll = async (): Promise<void> => {
    await Promise.all(open.splice(0).map(peer => peer.close()))
  }
  /** All files in which LevelDB keeps entries. */
  const files = async (id: number, name: 'log' | 'tree'): Promise<string[]> => {
    const names = await readdir(join(place(id), name))
    return names.filter(file => /\.(log|ldb)$/.test(file)).map(file => join(place(id), name, file))
  }
  const damage = async (id: number, name: 'log' | 'tree'): Promise<void> => {
    for (const file of await files(id, name)) {
      const bytes = await readFile(file)
      const length = writtenBytes(file, bytes)
      await writeFile(file, bytes.fill(0, length >> 2, length - (length >> 2)))
    }
  }

  beforeEach(async () => {
    root = testFolder()
    network = memoryNetwork()
    const peers = await Promise.all(ids.map(start))
    await Promise.all(peers.map(peer => peer.serving({ timeout: 10_000 })))
    const zk = await peers[0]!.client({ codec: text })
    for (let n = 0; n < 20; n++) await zk.create(`/n${n}`, `value ${n}`)
    await zk.close()
    await closeAll()
  })
  afterEach(async () => {
    await closeAll()
  })

  for (const name of ['log', 'tree'] as const) {
    it(`D3: opens repairing with a damaged ${name}, serves no client, is repaired and votes again`, async () => {
      await damage(1, name)
      const damaged = await start(1)
      expect(damaged.status.state).to.equal('repairing')
      expect(damaged.status.serving).to.equal(false)
      expect(damaged.health().ok).to.equal(false)
      expect(damaged.health().reasons.join()).to.include('damaged')
      const states: string[] = []
      damaged.status$.subscribe(({ state, role }) => states.push(`${state} ${role}`))

      const second = await start(2)
      // Two of three voters are up, but the damaged one does not count.
      await until('peer 2 hears of the damage', () => second.health().reasons.join().includes('damaged voters: 1'))
      expect(second.status.serving).to.equal(false)

      const third = await start(3)
      await Promise.all([damaged, second, third].map(peer => peer.serving({ timeout: 10_000 })))
      expect(damaged.status.state).to.equal('running')
      expect(damaged.status.role).to.equal('following')
      expect(states).to.include('repairing observing')
      await until('equal', () => damaged.view.zxid === second.view.zxid)
      expect(contents(damaged)).to.deep.equal(contents(second))
      expect(await readdir(place(1))).to.not.include('damaged')

      // The repaired member counts again, so it may complete a quorum.
      await third.close()
      await using zk = await second.client({ codec: text })
      await zk.set('/n3', 'after')
      await zk.close()
      await closeAll()
      const [one, three] = [await start(1), await start(3)]
      await Promise.all([one, three].map(peer => peer.serving({ timeout: 10_000 })))
      expect(Buffer.from(three.view.get('/n3')!.data!).toString()).to.equal('after')
    })
  }

  it('stays damaged across restarts, and keeps the damaged files, until the others have repaired it', async () => {
    await damage(1, 'log')
    for (let round = 0; round < 2; round++) {
      const peer = await start(1)
      expect(peer.status.state).to.equal('repairing')
      await closeAll()
      expect(await readdir(join(place(1), 'damaged'))).to.include.members(['log', 'tree', 'ready', 'reason'])
    }
    await rm(join(place(1), 'damaged', 'ready'))
    expect((await start(1)).status.state).to.equal('repairing')
    const others = [await start(2), await start(3)]
    await Promise.all([...open, ...others].map(peer => peer.serving({ timeout: 10_000 })))
    await closeAll()
    expect((await start(1)).status.state).to.equal('running')
  })

  it('E7: a majority of damaged members elects no leader, reports why, and loses nothing', async () => {
    await Promise.all([damage(1, 'log'), damage(2, 'tree')])
    const before = await Promise.all([1, 2].map(id => cp(place(id), join(root, `kept ${id}`), { recursive: true })))
    expect(before.length).to.equal(2)
    const peers = await Promise.all(ids.map(start))
    await until('all know', () => peers.every(peer => peer.health().reasons.join().includes('no quorum is left')))
    await new Promise(resolve => setTimeout(resolve, 500))
    expect(peers.map(peer => peer.status.serving)).to.deep.equal([false, false, false])
    expect(peers.map(peer => peer.status.leader)).to.deep.equal([undefined, undefined, undefined])
    for (const id of [1, 2]) expect(await readdir(join(place(id), 'damaged'))).to.include.members(['log', 'tree'])
  })

  it('refuses with DATA_CORRUPT alone, and with its epochs in doubt', async () => {
    const mark = await readFile(join(place(1), 'mark'))
    // Erases the older slot of the durable watermark. The newer slot stays valid for the log.
    const older = mark.readUInt32BE(5) < mark.readUInt32BE(512 + 5) ? 0 : 512
    await writeFile(join(place(1), 'mark'), Buffer.from(mark).fill(0, older, older + 512))
    await damage(1, 'log')
    await refused(start(1), 'DATA_CORRUPT')
    expect(await readdir(place(1))).to.not.include('damaged')
    await writeFile(join(place(1), 'mark'), mark)
    await refused(Peer.open({ id: 1, dataDir: place(1) }), 'DATA_CORRUPT')
    expect(await readdir(place(1))).to.not.include('damaged')
    await rm(join(place(1), 'mark'))
    await refused(start(1), 'DATA_CORRUPT')
  })
})
