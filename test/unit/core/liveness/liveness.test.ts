import { expect } from 'chai'
import type { LinkId, PeerId } from '../../../../lib/model/ids.ts'
import { Bench } from '../core-bench.ts'
import { create } from '../pipeline/pipeline-world.ts'

describe("the core's record of a member", () => {
  const TICK_MS = 2000
  let bench: Bench
  const recordAt = (at: number, of: number) =>
    bench
      .peer(at)
      .core.liveness(bench.time)
      .get(of as PeerId)

  // Peer 3 leads, and has just heard from peer 1.
  beforeEach(() => {
    bench = new Bench(3)
    bench.startAll()
    bench.pass(10_000)
    bench.pass(TICK_MS, () => recordAt(3, 1)!.silentMs === 0)
  })

  it('is lagging after a tick of silence, silent after two, and gone with its link', () => {
    bench.held.add('1 3')
    bench.pass(TICK_MS)
    expect(recordAt(3, 1)).to.include({ silentMs: TICK_MS, caughtUp: true })
    bench.pass(1)
    expect(recordAt(3, 1)).to.include({ caughtUp: false, isSilent: false })
    bench.pass(TICK_MS - 1)
    expect([recordAt(3, 1)!.isSilent, recordAt(2, 1)!.caughtUp]).to.deep.equal([true, false])
    bench.unlink(1, 3)
    bench.settle()
    expect(recordAt(3, 1)).to.equal(undefined)
  })

  it('gives its log at least a tick to catch up, and at most two', () => {
    bench.peer(3).attach(7)
    bench.peer(1).diskHeld = true
    bench.peer(3).ask(7, 1, create('/a').request)
    expect(bench.pass(3 * TICK_MS, () => !recordAt(3, 1)!.caughtUp)).to.be.within(TICK_MS, 2 * TICK_MS)
  })

  it('counts no silence while this peer was stalled or did not read', () => {
    bench.held.add('1 3')
    bench.pass(2 * TICK_MS)
    bench.peer(3).step({ kind: 'stalled', ms: TICK_MS })
    expect(recordAt(3, 1)).to.include({ silentMs: 0, isSilent: false })
    for (const paused of [true, false]) {
      bench.peer(3).step({ kind: 'linksPaused', paused })
      bench.pass(500)
      expect(recordAt(3, 1)!.silentMs).to.equal(paused ? 0 : 500)
    }
  })

  it('finds another follower silent only if it was asked, and the leader is silent too', () => {
    bench.peer(1).step({ kind: 'asked', link: bench.peer(1).links.get(2) as LinkId })
    bench.pass(2 * TICK_MS)
    expect(recordAt(1, 2)).to.include({ isAsked: true, isSilent: false })
    bench.held.add('3 1').add('2 1')
    bench.pass(2 * TICK_MS)
    expect([recordAt(1, 2)!.isSilent, recordAt(2, 1)!.isSilent]).to.deep.equal([true, false])
  })
})
