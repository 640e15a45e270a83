/** Members that leave just after the first start (Z29), and how long a closing peer waits for the others (L7). */
import { expect } from 'chai'
import type { PeerId } from '../../../../lib/model/ids.ts'
import { ZERO, zxid } from '../../../../lib/model/zxid.ts'
import { Bench } from '../core-bench.ts'
import { logOf } from '../zab/zab-world.ts'

const FRESH = { accepted: 0, current: 0 }

describe('the first start of five voters', () => {
  function leave(bench: Bench, ...ids: number[]): void {
    for (const id of ids) {
      for (const other of [...bench.peer(id).links.keys()]) bench.unlink(id, other)
      bench.peer(id).isGone = true
      bench.peers.delete(id)
    }
  }

  /** Peer 5 leads 3 and 4. Peers 1 and 2 receive nothing of it. */
  function ledByThree(): Bench {
    const bench = new Bench(5)
    const late = (to: number, kind: string) => to > 2 || kind === 'notification'
    bench.filter = (_from, to, message) => late(to, message.kind)
    bench.startAll()
    bench.pass(5000, () => bench.serving(3, 4, 5))
    expect(bench.serving(3, 4, 5)).to.equal(true)
    expect([1, 2].map(id => bench.peer(id).epochs.current)).to.deep.equal([0, 0])
    bench.filter = () => true
    return bench
  }

  it('Z29, L1: is persisted on every disk before a leader is elected', () => {
    const bench = new Bench(5)
    bench.peers.clear()
    for (const { id } of bench.members) bench.start(id).diskHeld = id === 2
    bench.relink()
    bench.pass(1000)
    expect([1, 2, 3, 4, 5].filter(id => bench.peer(id).core.status.role !== 'looking')).to.deep.equal([])
    bench.peer(2).diskHeld = false
    bench.pass(1000, () => bench.serving(1, 2, 3, 4, 5))
    expect(bench.serving(1, 2, 3, 4, 5)).to.equal(true)
  })

  it('Z29, L1: lets the others elect a leader when two leave before all have synced', () => {
    const bench = ledByThree()
    leave(bench, 4, 5)
    bench.pass(5000, () => bench.serving(1, 2, 3))
    expect(bench.serving(1, 2, 3)).to.equal(true)
  })

  it('Z29, L1: survives a restart', () => {
    const bench = ledByThree()
    leave(bench, 4, 5)
    for (const id of [1, 2]) bench.start(id, bench.peer(id).epochs, bench.peer(id).log)
    bench.relink()
    bench.pass(20_000, () => bench.serving(1, 2, 3))
    expect(bench.serving(1, 2, 3)).to.equal(true)
  })

  it('Z29: does not count on a disk that was wiped since', () => {
    const bench = ledByThree()
    bench.peer(5).attach(1)
    bench.settle()
    leave(bench, 4, 5)
    bench.start(1, FRESH)
    bench.relink()
    bench.pass(120_000)
    expect([1, 2, 3].filter(id => bench.serving(id))).to.deep.equal([])
    expect(bench.peer(1).epochs).to.deep.equal(FRESH)
  })

  it('Z29, Z13: is in a later epoch than any that was led without a write', () => {
    const bench = new Bench(5)
    const led = { accepted: 7, current: 7 }
    for (const id of [1, 2, 3]) bench.start(id, FRESH).diskHeld = true
    for (const id of [4, 5]) bench.start(id, led)
    bench.relink()
    bench.settle()
    expect(bench.peer(1).epochs).to.include({ accepted: 7, current: 0 })
    leave(bench, 4, 5)
    for (const id of [1, 2, 3]) bench.peer(id).diskHeld = false
    bench.pass(20_000, () => bench.serving(1, 2, 3))
    expect(bench.peer(3).core.status.epoch).to.equal(8)
  })

  it('Z29, Z1: is in a later epoch than any that one voter has promised to a lost disk', () => {
    const bench = new Bench(5)
    for (const id of [1, 2, 3, 4]) bench.start(id, FRESH).diskHeld = true
    bench.start(5, { accepted: 7, current: 0 })
    bench.relink()
    bench.settle()
    leave(bench, 4, 5)
    for (const id of [1, 2, 3]) bench.peer(id).diskHeld = false
    bench.pass(20_000, () => bench.serving(1, 2, 3))
    expect(bench.peer(3).core.status.epoch).to.equal(8)
  })

  it('Z29: is bound to its voter set: two of the five are no majority of a smaller one', () => {
    const electorates = [[1, 2, 3, 4, 5].map(id => ({ id: id as PeerId, weight: 1 }))]
    const bench = new Bench(3)
    for (const id of [1, 2]) bench.start(id, { ...FRESH, electorates })
    bench.relink()
    bench.pass(60_000)
    expect([1, 2].filter(id => bench.serving(id))).to.deep.equal([])
    bench.start(3, { accepted: 1, current: 1, electorates }, logOf(1, 3))
    bench.relink()
    bench.pass(20_000, () => bench.serving(1, 2, 3))
    expect(bench.peer(1).core.status).to.deep.include({ leader: 3, applied: zxid(1, 3) })
  })

  it('L1: does not wait forever for two voters that have no link', () => {
    const bench = new Bench(5)
    for (const { id } of bench.members) bench.start(id)
    for (const a of [1, 2, 3, 4, 5]) for (const b of [1, 2, 3, 4, 5]) if (a < b && a + b > 3) bench.link(a, b)
    bench.pass(60_000, () => bench.serving(1, 2, 3, 4, 5))
    expect(bench.serving(1, 2, 3, 4, 5)).to.equal(true)
  })
})

describe('a peer that closes', () => {
  const HISTORY = { accepted: 1, current: 1 }
  const log = logOf(1, 3)

  /** Three peers. The disk of peer 1 is new, and its sync does not arrive. */
  function withNewDisk(): Bench {
    const bench = new Bench(3)
    bench.start(1, FRESH)
    for (const id of [2, 3]) bench.start(id, HISTORY, log)
    bench.held.add('3 1')
    bench.relink()
    bench.pass(2000, () => bench.serving(2, 3))
    expect(bench.serving(2, 3)).to.equal(true)
    return bench
  }

  for (const [who, id] of [
    ['a leader', 3],
    ['a follower', 2],
  ] as const) {
    it(`L7: ${who} stays until the others can go on without it`, () => {
      const bench = withNewDisk()
      bench.peer(id).step({ kind: 'close' })
      bench.pass(1000)
      expect(bench.peer(id).stopped).to.equal(false)
      bench.held.clear()
      bench.pass(5000, () => bench.peer(id).stopped)
      expect(bench.peer(id).stopped).to.equal(true)
      expect(bench.peer(1).epochs.current).to.equal(2)
      expect(bench.peer(1).core.status.logged).to.deep.equal(zxid(1, 3))
    })
  }

  it('L7: stays at most until its timeout, and logs which voter needed it', () => {
    const bench = withNewDisk()
    bench.peer(3).step({ kind: 'close', stayMs: 700 })
    expect(bench.pass(5000, () => bench.peer(3).stopped)).to.equal(700)
    expect(bench.peer(3).said).to.deep.include({
      kind: 'report',
      level: 'warn',
      message: 'closing, but the other voters have no quorum without this peer: voter 1 is not yet up to date',
    })
  })

  it('L7: does not stay when the others have no quorum anyway', () => {
    const bench = withNewDisk()
    bench.unlink(3, 1)
    bench.settle()
    bench.peer(3).step({ kind: 'close' })
    bench.pass(10)
    expect(bench.peer(3).stopped).to.equal(true)
    expect(bench.peer(3).core.status.logged).to.not.deep.equal(ZERO)
  })
})
