/** Consistent cuts of a subtree from events and reads, while writers change it between any two answers. */
import { expect } from 'chai'
import { SubtreeCuts } from '../../../../lib/client/streams/subtree-cuts.ts'
import type { ReadStep } from '../../../../lib/model/messages/request.ts'
import type { ReadStepResponse } from '../../../../lib/model/messages/response.ts'
import type { Stat } from '../../../../lib/model/tree/znode.ts'
import { zxid } from '../../../../lib/model/zxid.ts'
import { SeededRandom } from '../../../../lib/testing/seeded-random.ts'

/** Checks each exact state against the history. Returns how many states of each kind were found. */
function race(seed: number, znodes: number, writesPerAnswer: number, writes = 600) {
  const random = new SeededRandom(seed, 'cuts')
  const tree = new Map<string, number>()
  const textOf = (state: ReadonlyMap<string, number | undefined>): string =>
    [...state]
      .filter(([, value]) => value !== undefined)
      .map(String)
      .sort()
      .join(' ')
  /** By zxid, what the transaction has left. */
  const history: [string, number | undefined][][] = [[]]
  const past = new Map<string, number | undefined>()
  let applied = 0
  const stateAt = (counter: number) => {
    expect(counter, 'the zxid of a cut').to.be.at.least(applied)
    while (applied < counter) for (const [path, value] of history[++applied]!) past.set(path, value)
    return past
  }
  const copy = new Map(tree)
  const answers: (() => void)[] = []
  const found = { exact: 0, inexact: 0 }
  const read = ({ path }: ReadStep): ReadStepResponse =>
    tree.has(path)
      ? { kind: 'data', data: null, stat: { version: tree.get(path) } as Stat }
      : { kind: 'error', code: 'NO_NODE' }
  const cuts = new SubtreeCuts({
    read: (request, answered) =>
      answers.push(() =>
        answered(
          request.kind === 'multiRead'
            ? { kind: 'multiRead', results: request.steps.map(read) }
            : read(request as ReadStep),
          zxid(0, history.length - 1),
        ),
      ),
    found(cut, changed, isExact) {
      for (const [path, znode] of changed) znode ? copy.set(path, znode.stat.version) : copy.delete(path)
      if (isExact) expect(textOf(copy)).to.equal(textOf(stateAt(cut.zxid.counter)))
      found[isExact ? 'exact' : 'inexact']++
    },
  })
  while (history.length <= writes) {
    if (random.uint32() / 2 ** 32 < 1 / (1 + writesPerAnswer)) {
      answers.shift()?.()
      continue
    }
    const paths = [0, 1].map(() => `/${random.uint32() % znodes}`)
    for (const path of paths) {
      if (random.uint32() % 4 === 0) tree.delete(path)
      else tree.set(path, history.length)
      cuts.noticed({ type: 'dataChanged', path, zxid: undefined })
    }
    history.push(paths.map(path => [path, tree.get(path)]))
  }
  while (answers.length > 0) answers.shift()!()
  expect(textOf(copy)).to.equal(textOf(tree))
  return found
}

describe('the cuts of a subtree', () => {
  for (const first of [1, 11, 21, 31])
    it(`W14: are each the subtree at their zxid, with ${5 * first} to ${5 * (first + 9)} znodes`, () => {
      for (let seed = first; seed < first + 10; seed++)
        expect(race(seed, 5 * seed, 0.2 + (seed % 5) / 5).exact).to.be.above(0)
    })

  it('W14: say that they are not exact if the writers are too fast', () => {
    expect(race(1, 3000, 1, 30_000).inexact).to.be.above(0)
  })

  /** The most znodes in one multiRead, of 900 with so many bytes each. */
  const widestRead = (bytes: number): number => {
    const answers: (() => void)[] = []
    const data = { kind: 'data', data: new Uint8Array(bytes), stat: {} as Stat } as const
    const sizes: number[] = []
    const cuts = new SubtreeCuts({
      read(request, answered) {
        const results = request.kind === 'multiRead' ? request.steps.map(() => data) : undefined
        if (results) sizes.push(results.length)
        answers.push(() => answered(results ? { kind: 'multiRead', results } : data, zxid(0, 1)))
      },
      found() {},
    })
    const change = (at: number): void => cuts.noticed({ type: 'dataChanged', path: `/${at}`, zxid: undefined })
    for (let at = 0; at < 900; at++) change(at)
    while (answers.length > 0) answers.shift()!()
    // Each round finds its own znode changed again, and another one.
    for (let at = 899; at > 890; at--) {
      change(at)
      change(at - 1)
      for (const answer of answers.splice(0)) answer()
    }
    return Math.max(...sizes)
  }

  it('read unchanged znodes only in proportion to the changed ones', () => {
    expect(widestRead(10_000)).to.be.within(50, 170)
  })

  it('may always read 128 KiB of unchanged znodes', () => {
    expect(widestRead(0)).to.equal(900)
    expect(widestRead(512 - 80)).to.be.within(256, 266)
  })

  it('keep up with a few znodes that change between any two answers', () => {
    const { exact, inexact } = race(1, 4, 5)
    expect(inexact).to.equal(0)
    expect(exact).to.be.above(5)
  })
})
