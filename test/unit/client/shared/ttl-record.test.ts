/** What the record of a map's ttl is good for, and whom it must not disturb. */
import { expect } from 'chai'
import { UNDO, type UndoOptions } from '../../../../lib/client/calls/history.ts'
import { type Client, json, sharedMap } from '../../../../lib/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { rejectionOf } from '../../../support/refusal.ts'

const [MAP, TTL] = ['/shop/codes', 60_000]
const undo: UndoOptions = { [UNDO]: { force: false, dryRun: false } }

describe("the record of a map's ttl", () => {
  let ensemble: Ensemble
  let zk: Client<unknown>
  /** The map has the entry `old`, which has expired since, and `new`. */
  let full: bigint

  beforeEach(async () => {
    ensemble = await openEnsemble(1, { peer: { historyKept: {} } })
    zk = await ensemble.client(1, { codec: json })
    await using map = await sharedMap(zk, MAP, { ttl: TTL })
    await map.set('old', 1)
    await ensemble.advance(TTL - 1000)
    await map.set('new', 2)
    full = await zk.sync()
    await map.close()
    await ensemble.advance(2000)
  })
  afterEach(() => ensemble.close())

  it('keeps an expired entry out of a restore and an undo of its deleted map', async () => {
    for (const isUndo of [true, false]) {
      await zk.delete('/shop', { recursive: true })
      const restored = isUndo
        ? zk.restoreAt('/shop', await zk.sync(), undo)
        : zk.restoreAt('/shop', full, { recursive: true })
      expect(await restored).to.deep.equal(['/shop', MAP, `${MAP}/new`])
    }
  })

  it('refuses to bring back only that entry, in a map that exists', async () => {
    const path = `${MAP}/old`
    expect(await zk.restoreAt(path, full)).to.deep.equal([])
    for (const change of [() => zk.set(path, 3), () => zk.delete(path)]) {
      await change()
      const error = await rejectionOf(zk.restoreAt(path, full))
      expect(error.message).to.match(/NO_NODE.*has expired/)
      if (await zk.exists(path))
        expect((await rejectionOf(zk.restoreAt(MAP, await zk.sync(), undo))).message).to.equal(error.message)
    }
  })

  it('restores the children of an expired entry', async () => {
    await zk.create(`${MAP}/old/child`, 1)
    const zxid = await zk.sync()
    await zk.delete(MAP, { recursive: true })
    await zk.restoreAt(MAP, zxid, { recursive: true })
    const values = await Promise.all(['old', 'old/child'].map(async name => (await zk.get(`${MAP}/${name}`)).value))
    expect(values).to.deep.equal([undefined, 1])
  })

  it('is seen by no reader of the map, or of a subtree around it', async () => {
    const { value, stat } = await zk.get(MAP)
    expect([value, stat.version, await zk.getChildren(MAP)]).to.deep.equal([undefined, 0, ['new', 'old']])
    expect(await zk.getChildren('/shop')).to.deep.equal(['codes'])
  })

  it('serves a restore into a map that was created again', async () => {
    await zk.delete(MAP, { recursive: true })
    await zk.create(MAP, undefined)
    expect(await zk.restoreAt(MAP, full, { recursive: true })).to.deep.equal([`${MAP}/new`])
  })

  it('ends no znode that takes the path of a deleted map', async () => {
    await zk.delete(MAP, { recursive: true })
    await zk.create(`${MAP}/plain`, 1, { parents: true })
    const zxid = await zk.sync()
    await ensemble.advance(2 * TTL)
    await zk.delete(`${MAP}/plain`)
    expect(await zk.restoreAt(MAP, zxid, { recursive: true })).to.deep.equal([`${MAP}/plain`])
  })
})
