/**
 * A map with cheap immutable snapshots.
 *
 * - A snapshot copies nothing. Later changes write undo records, which the snapshot reads first.
 * - A long-lived snapshot makes its own copy once the undo records would need as much memory.
 * - Without snapshots, no undo records are written.
 * Source: Baker, Shallow binding makes functional arrays fast, 1991.
 */

/** Links a past state to the next one. The record of the current state has neither field. */
interface UndoRecord<V> {
  /** What the next change has replaced. Undefined for keys that it has added. */
  replaced?: ReadonlyMap<string, V | undefined>
  next?: UndoRecord<V>
}

/** The maximum number of undo records that one look-up in a snapshot reads. */
const RECORDS_READ_MAX = 16
/** Even a snapshot of a small map uses undo records for this many changed keys before it makes a copy. */
const KEYS_MIN = 64

export class VersionedMap<V> {
  readonly #present = new Map<string, V>()
  /** The live map, for look-ups without overhead. */
  readonly present: ReadonlyMap<string, V> = this.#present
  /** The snapshots that read undo records, oldest first, each with the value of `#changed` when it was taken. */
  readonly #readers: { readonly snapshot: WeakRef<MapSnapshot<V>>; readonly since: number }[] = []
  #undo: UndoRecord<V> = {}
  /** The number of keys changed so far. */
  #changed = 0

  /** Applies changes atomically. Undefined deletes a key. */
  change(changes: ReadonlyMap<string, V | undefined>): void {
    this.#changed += changes.size
    this.#detachOldSnapshots()
    if (this.#readers.length > 0) {
      const next: UndoRecord<V> = {}
      this.#undo.replaced = new Map([...changes.keys()].map(key => [key, this.#present.get(key)]))
      this.#undo.next = next
      this.#undo = next
    }
    apply(this.#present, changes)
  }

  snapshot(): MapSnapshot<V> {
    const snapshot = new MapSnapshot(this.#present, this.#undo)
    this.#readers.push({ snapshot: new WeakRef(snapshot), since: this.#changed })
    return snapshot
  }

  #detachOldSnapshots(): void {
    const changesMax = Math.max(KEYS_MIN, this.#present.size)
    for (let oldest = this.#readers[0]; oldest !== undefined; oldest = this.#readers[0]) {
      const snapshot = oldest.snapshot.deref()
      if (snapshot !== undefined && this.#changed - oldest.since <= changesMax) return
      snapshot?.copy()
      this.#readers.shift()
    }
  }
}

export class MapSnapshot<V> {
  #map: ReadonlyMap<string, V>
  /** Undefined once `#map` is the snapshot's own. */
  #undo: UndoRecord<V> | undefined
  #sorted: readonly (readonly [string, V])[] | undefined

  constructor(present: ReadonlyMap<string, V>, undo: UndoRecord<V>) {
    this.#map = present
    this.#undo = undo
  }

  get(key: string): V | undefined {
    let read = 0
    for (let undo = this.#undo; undo?.replaced !== undefined; undo = undo.next) {
      if (undo.replaced.has(key)) return undo.replaced.get(key)
      if (++read < RECORDS_READ_MAX) continue
      this.copy()
      break
    }
    return this.#map.get(key)
  }

  /** Sorted by key. The result is cached. */
  entries(): readonly (readonly [string, V])[] {
    this.copy()
    this.#sorted ??= [...this.#map].sort(([a], [b]) => (a < b ? -1 : 1))
    return this.#sorted
  }

  /** Makes the snapshot independent of later changes. */
  copy(): void {
    if (this.#undo === undefined) return
    const records: ReadonlyMap<string, V | undefined>[] = []
    for (let undo: UndoRecord<V> | undefined = this.#undo; undo?.replaced !== undefined; undo = undo.next)
      records.push(undo.replaced)
    const own = new Map(this.#map)
    for (const replaced of records.reverse()) apply(own, replaced)
    this.#map = own
    this.#undo = undefined
  }
}

function apply<V>(map: Map<string, V>, changes: ReadonlyMap<string, V | undefined>): void {
  for (const [key, value] of changes) {
    if (value === undefined) map.delete(key)
    else map.set(key, value)
  }
}
