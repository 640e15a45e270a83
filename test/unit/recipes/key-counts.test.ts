/** The counts of one instance, beside a plain list of tokens. */
import { expect } from 'chai'
import * as fc from 'fast-check'
import {
  KEYS_MAX,
  KeyCounts,
  type MovedKey,
  type Question,
  slotOf,
} from '../../../lib/recipes/rate-limiter/memory/key-counts.ts'

const ask = (counts: KeyCounts, question: Question, now: number) => counts.decide(slotOf(question[1]), question, now)

function moveAll(from: KeyCounts, to: KeyCounts, now: number, nowThere = now): MovedKey[] {
  const moved: MovedKey[] = []
  for (const slot of from.slots()) from.moveOut(slot, moved, Number.POSITIVE_INFINITY, now)
  to.moveIn(moved, nowThere)
  return moved
}

describe('KeyCounts', () => {
  it('answers as a list of tokens does, also when the key moves to an instance with another clock', async () => {
    const step = fc.record({
      purpose: fc.constantFrom('take', 'take', 'take', 'peek', 'refund', 'reset'),
      cost: fc.integer({ min: 1, max: 3 }),
      windowMs: fc.constantFrom(100, 250),
      afterMs: fc.nat(60),
      moves: fc.boolean(),
    })
    const agrees = fc.property(fc.array(step, { minLength: 30 }), steps => {
      let [counts, now, offset, untils] = [new KeyCounts(), 0, 0, [] as number[]]
      for (const { purpose, cost, windowMs, afterMs, moves } of steps) {
        now += afterMs
        if (moves) {
          const former = counts
          counts = new KeyCounts()
          moveAll(former, counts, now + offset, now + offset + 77)
          offset += 77
        }
        untils = purpose === 'reset' ? [] : untils.filter(until => until > now)
        const excess = purpose === 'take' || purpose === 'peek' ? untils.length + cost - 5 : 0
        if (purpose === 'refund') untils.splice(-cost)
        if (purpose === 'take' && excess <= 0) untils.push(...new Array(cost).fill(now + windowMs))
        untils.sort((a, b) => a - b)
        expect(ask(counts, [purpose, 'ada', cost, 5, windowMs, 0], now + offset)).to.deep.equal([
          5 - untils.length,
          excess > 0 ? untils[excess - 1]! - now : 0,
          (untils.at(-1) ?? now) - now,
        ])
      }
    })
    await fc.assert(agrees)
  })

  it('keeps a busy key small, and counts its tokens for a window and at most 1 % longer', () => {
    const counts = new KeyCounts()
    for (let now = 1; now <= 30_000; now++) {
      const counted = 1e6 - Number(ask(counts, ['take', 'ada', 1, 1e6, 10_000, 0], now)[0])
      if (now % 1000 === 0) expect(counted).to.be.within(Math.min(now, 10_000), Math.min(now, 10_100))
    }
    expect(moveAll(counts, new KeyCounts(), 30_000)[0]).to.have.length.below(1000)
  })

  it('keeps keys of any characters apart while one slot grows and shrinks', () => {
    const [counts, untils] = [new KeyCounts(), new Map<string, number[]>()]
    for (let now = 0; now < 6000; now++) {
      const key = `${['', 'é', '€', '\ud800'][now % 4]}${(now * now) % (now % 2000 < 1000 ? 997 : 7)}`
      untils.set(key, [...(untils.get(key) ?? []).filter(until => until > now), now + 500])
      expect(counts.decide(0, ['take', key, 1, 1000, 500, 0], now)[0]).to.equal(1000 - untils.get(key)!.length)
      if (now % 300 === 0) counts.sweep(0, now)
    }
    counts.sweep(0, 10_000)
    expect(counts).to.include({ size: 0, bytes: 0 })
  })

  it('stays within its bytes, and keeps a part of them for the keys that it knows', () => {
    const counts = new KeyCounts(500_000)
    const take = (key: number, now: number) => ask(counts, ['take', `${key}`.padEnd(77), 1, 100, 1000, 0], now)
    let keys = 0
    while (take(keys, 0) !== 'full') keys++
    expect(counts.bytes).to.be.within(375_000, 377_000)
    expect(take(0, 1)).to.deep.equal([98, 0, 1000])
    for (let now = 2; now < 10; now++) for (let key = 0; key < keys; key++) take(key, now)
    expect(take(0, 10)).to.equal('full')
    expect(counts.moveIn([['new', 100, 1]], 10)).to.equal(1)
    expect(counts.bytes).to.be.within(500_000, 502_000)
  })

  it('refuses a new key past its limit, until a sweep makes room', function () {
    this.timeout(30_000)
    const counts = new KeyCounts()
    for (let key = 0; key < KEYS_MAX; key++) ask(counts, ['take', `${key}`, 1, 2, key === 0 ? 10 : 100, 0], 0)
    expect(ask(counts, ['take', 'new', 1, 2, 100, 0], 10)).to.equal('full')
    expect(ask(counts, ['take', '1', 1, 2, 100, 0], 10)).to.deep.equal([0, 0, 100])
    counts.sweep(slotOf('0'), 10)
    expect(counts.size).to.equal(KEYS_MAX - 1)
    expect(ask(counts, ['take', 'new', 1, 2, 100, 0], 10)).to.deep.equal([1, 0, 100])
    counts.moveIn([['moved', 100, 1]], 10)
    expect(counts.size).to.equal(KEYS_MAX + 1)
  })
})
