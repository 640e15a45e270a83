import { expect } from 'chai'
import { VersionedMap } from '../../../../lib/client/mirror/versioned-map.ts'
import { SeededRandom } from '../../../../lib/testing/seeded-random.ts'

describe('VersionedMap', () => {
  it('has snapshots that stay as they were, whenever and however they are read', () => {
    const random = new SeededRandom(1, 'versioned map')
    const map = new VersionedMap<number>()
    const model = new Map<string, number>()
    const kept: { snapshot: ReturnType<typeof map.snapshot>; was: Map<string, number> }[] = []
    const keys = Array.from({ length: 40 }, (_, n) => `key ${n}`)
    const check = ({ snapshot, was }: (typeof kept)[0]): void => {
      expect(snapshot.size).to.equal(was.size)
      for (const key of keys) expect(snapshot.get(key)).to.equal(was.get(key))
      if (random.withProbability(0.1))
        expect(snapshot.entries()).to.deep.equal([...was].sort(([a], [b]) => (a < b ? -1 : 1)))
    }
    for (let step = 0; step < 3000; step++) {
      const changes = new Map<string, number | undefined>()
      for (let count = random.below(4); count >= 0; count--)
        changes.set(random.pick(keys), random.withProbability(0.3) ? undefined : step)
      map.change(changes)
      for (const [key, value] of changes) {
        if (value === undefined) model.delete(key)
        else model.set(key, value)
      }
      if (random.withProbability(0.2)) kept.push({ snapshot: map.snapshot(), was: new Map(model) })
      if (kept.length > 0 && random.withProbability(0.2)) check(random.pick(kept))
      if (kept.length > 20) check(kept.splice(random.below(20), 1)[0]!)
    }
    expect(map.present.size).to.equal(model.size)
    for (const each of kept) check(each)
  })

  it('copies itself once for any number of snapshots, and not for their sizes or a few look-ups', () => {
    const map = new VersionedMap<number>()
    const all = (value: number) => new Map(Array.from({ length: 1000 }, (_, n) => [`key ${n}`, value]))
    map.change(all(0))
    let copies = 0
    const iterate = (): Iterator<unknown> => {
      copies++
      return map.present.entries()
    }
    Object.defineProperty(map.present, Symbol.iterator, { value: iterate })
    const snapshots = Array.from({ length: 300 }, (_, n) => {
      map.change(new Map([['key 0', n]]))
      return map.snapshot()
    })
    for (const [n, each] of snapshots.entries())
      expect([each.size, each.get('key 0'), each.get('key 1')]).to.deep.equal([1000, n, 0])
    expect(copies).to.equal(0)
    for (const value of [1, 2, 3]) map.change(all(value))
    expect([copies, snapshots[7]!.get('key 0'), snapshots[7]!.get('key 1')]).to.deep.equal([1, 7, 0])
    const later = map.snapshot()
    map.change(new Map([['key 0', 4]]))
    expect([copies, later.get('key 0')]).to.deep.equal([1, 3])
    // Many look-ups through many undo records cost more than a copy.
    for (let n = 0; n < 100; n++) map.change(new Map([['key 0', n]]))
    for (let n = 0; n < 100; n++) expect(later.get('key 1')).to.equal(3)
    expect(copies).to.equal(2)
  })
})
