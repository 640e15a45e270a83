import { expect } from 'chai'
import { Reaper, type ReaperOptions } from '../../../../../lib/core/pipeline/leader/reaper.ts'
import { protocolOptions } from '../../../../../lib/core/protocol-options.ts'
import { DataTree } from '../../../../../lib/core/tree/data-tree.ts'
import { LifetimeAges } from '../../../../../lib/core/tree/lifetime-ages.ts'
import type { TreeChange } from '../../../../../lib/model/messages/watch-event.ts'
import { OPEN_ACL_UNSAFE } from '../../../../../lib/model/tree/acl.ts'
import { CONTAINER_SENTINEL, type Owner, ttlSentinel } from '../../../../../lib/model/tree/znode.ts'
import { zxid } from '../../../../../lib/model/zxid.ts'

const FAR = 4_000_000_000_000

class World {
  readonly tree = new DataTree()
  readonly ages = new LifetimeAges(this.tree, 0)
  readonly warnings: string[] = []
  counter = 0
  now = 0
  reaper: Reaper | undefined

  lead(options: Partial<ReaperOptions> = {}): void {
    const all = { containerCheckIntervalMs: 1000, containerMaxPerMinute: 10_000, containerNeverUsedMs: 0, ...options }
    this.reaper = new Reaper(this.tree, this.ages, all, this.now, message => this.warnings.push(message))
  }

  /** The creation time is wrong on purpose, because the reaper must not use the wall clock. */
  create(path: string, owner?: Owner): void {
    this.counter++
    const made = { data: null, acl: OPEN_ACL_UNSAFE, owner }
    this.tree.create(path, made, this.counter, zxid(1, this.counter), this.counter % 2 === 0 ? 0 : FAR)
    this.#tell('created', path)
  }
  set(path: string): void {
    this.tree.setData(path, null, 1, zxid(1, ++this.counter), 0)
    this.#tell('dataChanged', path)
  }
  delete(path: string): void {
    this.tree.delete(path, zxid(1, ++this.counter))
    this.#tell('deleted', path)
  }

  /** Advances to `now` and deletes what becomes due. Returns the deleted paths. */
  until(now: number): string[] {
    const reaped: string[] = []
    while (this.reaper!.nextAt <= now) {
      this.now = Math.max(this.now, this.reaper!.nextAt)
      for (const { path } of this.reaper!.due(this.now)) {
        reaped.push(path)
        this.delete(path)
      }
    }
    this.now = now
    return reaped
  }

  #tell(type: TreeChange['type'], path: string): void {
    this.ages.applied([{ type, path }], this.tree, this.now)
  }
}

describe('reaper', () => {
  it('deletes a container when its last child is gone, and never one that had no child', () => {
    const world = new World()
    world.lead()
    for (const path of ['/used', '/unused', '/full']) world.create(path, CONTAINER_SENTINEL)
    for (const path of ['/used/a', '/full/a', '/plain']) world.create(path)
    expect(world.until(5000)).to.deep.equal([])
    world.delete('/used/a')
    expect(world.until(5999)).to.deep.equal([])
    expect(world.until(6000)).to.deep.equal(['/used'])
    expect(world.until(100_000)).to.deep.equal([])
  })

  it('deletes a used container whose sequence number has wrapped', () => {
    const world = new World()
    world.lead()
    world.create('/lock', CONTAINER_SENTINEL)
    for (const sequence of [2 ** 31 - 1, -(2 ** 31)]) {
      world.tree.create('/lock/a', { data: null, acl: OPEN_ACL_UNSAFE, owner: undefined }, sequence, zxid(1, 1), 0)
      world.delete('/lock/a')
    }
    expect(world.until(1000)).to.deep.equal(['/lock'])
  })

  it('deletes an unused container containerNeverUsedMs after its last change of data', () => {
    const world = new World()
    world.lead({ containerNeverUsedMs: 2500 })
    world.create('/unused', CONTAINER_SENTINEL)
    world.create('/set', CONTAINER_SENTINEL)
    world.until(1500)
    world.set('/set')
    expect(world.until(3000)).to.deep.equal(['/unused'])
    expect(world.until(4000)).to.deep.equal([])
    expect(world.until(5000)).to.deep.equal(['/set'])
  })

  it('deletes a TTL znode when it has no children and its data are older than its TTL', () => {
    const world = new World()
    world.lead()
    for (const path of ['/short', '/set', '/full']) world.create(path, ttlSentinel(2500))
    world.create('/full/child')
    world.create('/long', ttlSentinel(60_000))
    expect(world.until(2500)).to.deep.equal([])
    world.set('/set')
    expect(world.until(3000)).to.deep.equal(['/short'])
    world.delete('/full/child')
    expect(world.until(4000), 'a child renews nothing').to.deep.equal(['/full'])
    expect(world.until(6000)).to.deep.equal(['/set'])
    expect(world.until(61_000)).to.deep.equal(['/long'])
    expect(world.tree.reapable.size).to.equal(0)
  })

  it('a new leader counts from when it first saw the data, or from its own start', () => {
    const world = new World()
    world.create('/before', ttlSentinel(10_000))
    world.now = 8000
    world.lead()
    expect(world.until(10_000)).to.deep.equal([])
    expect(world.until(11_000), 'seen as a follower').to.deep.equal(['/before'])
    world.create('/restarted', ttlSentinel(10_000))
    const restarted = new LifetimeAges(world.tree, 50_000)
    expect(restarted.ageOf('/restarted', world.tree.get('/restarted')!, 55_000)).to.equal(5000)
  })

  it('uses mtime only for data from before the peer served, by the lowest reading of its wall clock', () => {
    const world = new World()
    world.create('/token', ttlSentinel(10_000))
    const age = () => world.ages.ageOf('/token', world.tree.get('/token')!, 100_000)
    world.ages.noteClock({ monotonic: 0, wall: 2 * FAR })
    world.ages.serves({ monotonic: 0, wall: FAR + 900_000 })
    expect(age()).to.equal(700_000)
    world.now = 99_000
    world.set('/token')
    expect(age()).to.equal(1000)
  })

  it('ends a TTL whose mtime is in the future', () => {
    const world = new World()
    world.create('/token', ttlSentinel(100_000))
    world.ages.serves({ monotonic: 0, wall: 0 })
    world.lead()
    expect(world.until(101_000)).to.deep.equal(['/token'])
  })

  it('keeps the ages of known znodes across a snapshot, and starts new ones at zero', () => {
    const world = new World()
    world.create('/same', ttlSentinel(5))
    world.create('/set', ttlSentinel(5))
    const snapshot = new DataTree([...world.tree.entries()])
    snapshot.setData('/set', null, 1, zxid(1, 50), 0)
    world.ages.replaced(snapshot, 1000)
    const age = (path: string) => world.ages.ageOf(path, snapshot.get(path)!, 1500)
    expect([age('/same'), age('/set')]).to.deep.equal([1500, 500])
  })

  it('does not pass the age or the lifetime of a deleted znode to the next one in its row', () => {
    const world = new World()
    world.lead()
    world.create('/first', ttlSentinel(2500))
    expect(world.until(3000)).to.deep.equal(['/first'])
    world.create('/second', ttlSentinel(2500))
    expect(world.until(5000)).to.deep.equal([])
    expect(world.until(6000)).to.deep.equal(['/second'])
    world.create('/plain')
    expect([...world.tree.reapable]).to.deep.equal([])
  })

  it('limits its rate, and scans many znodes in slices', () => {
    const world = new World()
    world.lead({ containerMaxPerMinute: 600 })
    for (let n = 0; n < 5000; n++) world.create(`/${n}`, ttlSentinel(1))
    expect(world.until(1000 + 59_900)).to.have.lengthOf(600)
    const slow = new World()
    slow.lead({ containerMaxPerMinute: 6 })
    for (let n = 0; n < 10; n++) slow.create(`/${n}`, ttlSentinel(1))
    expect(slow.until(1000 + 30_000)).to.have.lengthOf(4)
    const idle = new World()
    idle.lead()
    for (let n = 0; n < 10_000; n++) idle.create(`/${n}`, ttlSentinel(60_000))
    expect(idle.reaper!.due(1000)).to.deep.equal([])
    expect(idle.reaper!.nextAt).to.equal(1100)
  })

  it('keeps up with 400 unused paths a second by default, in slices of twice that rate', () => {
    const world = new World()
    world.lead(protocolOptions())
    let [most, mostAtOnce] = [0, 0]
    for (let ms = 100; ms <= 150_000; ms += 100) {
      for (let n = 0; n < 40; n++) world.create(`/${ms}-${n}`, ttlSentinel(1))
      mostAtOnce = Math.max(mostAtOnce, world.until(ms).length)
      most = Math.max(most, world.tree.reapable.size)
    }
    expect(most, 'the paths of one interval').to.be.at.most(24_000)
    expect(mostAtOnce).to.be.at.most(80)
    expect(world.warnings).to.deep.equal([])
  })

  it('warns once a minute while containerMaxPerMinute holds it back', () => {
    const world = new World()
    world.lead({ containerMaxPerMinute: 600 })
    for (let n = 0; n < 5000; n++) world.create(`/${n}`, ttlSentinel(1))
    world.until(150_000)
    expect(world.warnings).to.have.lengthOf(2)
    expect(world.warnings[0]).to.include('Raise containerMaxPerMinute, which is 600')
  })

  it('L18: reaches every path although each leader lasts less than a scan', () => {
    const world = new World()
    for (let n = 0; n < 50_000; n++) world.create(`/${n}`, ttlSentinel(n % 1000 === 999 ? 1 : 3_600_000))
    const reaped: string[] = []
    for (let term = 0; term < 20; term++) {
      world.now += 500
      world.lead(protocolOptions())
      world.reaper!.takeOver({ monotonic: world.now, wall: FAR + world.now })
      reaped.push(...world.until(world.now + 1500))
    }
    expect(reaped).to.have.lengthOf(50)
  })

  it('costs nothing while there is no such znode', () => {
    const world = new World()
    world.lead()
    for (let n = 0; n < 10; n++) world.create(`/${n}`)
    expect(world.reaper!.nextAt).to.equal(Number.POSITIVE_INFINITY)
    expect(world.tree.reapable.size).to.equal(0)
    world.now = 99_999
    world.create('/ttl', ttlSentinel(1))
    expect(world.until(99_999)).to.deep.equal([])
    expect(world.until(101_000)).to.deep.equal(['/ttl'])
  })
})
