/**
 * K21 and K22: the keys of a queue, as its callers know them, compared with the one committed sequence.
 * Each put has a value of its own. The sequence says which is the last of its key, and what each claim has found.
 * K18: a postponement holds for its delay, and is no failure.
 * K24: `remove` deletes the value that was listed and no other, and a running one only if it is asked to.
 */
import { nameOf, parentOf } from '../../../lib/model/tree/path.ts'
import type { ListedItem, QueueItem } from '../../../lib/recipes/index.ts'
import { hashOf } from '../../../lib/recipes/queue/queue-layout.ts'
import { Violation } from '../checkers/violation.ts'
import type { Chain, Committed } from '../host/checkers/chain.ts'

export interface KeyedPut {
  readonly key: string
  readonly value: string
  readonly priority: number
  /** The world's time before which it must not run. */
  readonly dueAt: number
  /** Its puts take effect in their order. */
  readonly caller: object
  state: 'called' | 'refused' | 'committed'
  /** A taker has called `done` on a delivery of this value. */
  hasRun: boolean
  /** A taker has called `fail` on one. */
  hasFailed: boolean
  /** How many of its deliveries `postpone` has ended, and the world's time before which it must not run again. */
  postponed: number
  postponedUntil: number
}

/** A call of `purge` or `discardAll` that is in flight, or whose outcome is unknown. */
interface Removal {
  readonly state: State
  /** By item, the values that were in that state at the confirmation. Undefined if the call has none. */
  confirmed: ReadonlyMap<string, KeyedPut | undefined> | undefined
}

/** A call of `remove` that is in flight, or whose outcome is unknown. */
export interface ItemRemoval {
  readonly id: string
  readonly put: KeyedPut
  readonly running: boolean
  /** A transaction has done what it asks for. */
  isDone: boolean
  /** Since the call, the item has been in a state in which the call leaves it. */
  mayRefuse: boolean
}

type State = 'queued' | 'running' | 'dead'

interface Key {
  last: KeyedPut | undefined
  id: string | undefined
  /** Since the last put. */
  claims: number
  /** How often its item has changed, and how often it was removed without a run. */
  changes: number
  removals: number
  /** The calls of `cancel` that are in flight, or whose outcome is unknown. */
  cancels: number
}

interface Claim {
  readonly last: KeyedPut | undefined
  readonly claims: number
  readonly isPaused: boolean
  /** The time of its txn. */
  readonly time: number
  /** Its taker only queues the next run of the key, and calls no handler. */
  readonly isReplaced: boolean
}

export class KeyedItems {
  readonly #removals = new Set<Removal>()
  readonly #itemRemovals = new Set<ItemRemoval>()
  readonly #deliveriesMax: number
  readonly #chain: Chain
  readonly #root: string
  readonly #puts: KeyedPut[] = []
  readonly #keys = new Map<string, Key>()
  /** By the path of the lease. */
  readonly #claims = new Map<string, Claim>()

  constructor(chain: Chain, root: string, deliveriesMax: number) {
    this.#deliveriesMax = deliveriesMax
    this.#chain = chain
    this.#root = root
  }

  get isPaused(): boolean {
    return this.#chain.now(`${this.#root}/paused`) !== undefined
  }

  /** The number of items that can be taken, now or after their delay. */
  get left(): number {
    return this.#names('entries').length - this.#names('dead').length
  }

  key(name: string): Key {
    const fresh = { last: undefined, id: undefined, claims: 0, changes: 0, removals: 0, cancels: 0 }
    if (!this.#keys.has(name)) this.#keys.set(name, fresh)
    return this.#keys.get(name)!
  }

  newPut(terms: Pick<KeyedPut, 'key' | 'priority' | 'dueAt' | 'caller'>): KeyedPut {
    const untouched = { hasRun: false, hasFailed: false, postponed: 0, postponedUntil: 0 }
    const put: KeyedPut = { ...terms, ...untouched, value: `${this.#puts.length}`, state: 'called' }
    this.#puts.push(put)
    return put
  }

  putOf(value: string | undefined): KeyedPut {
    const put = this.#puts[Number(value)]
    if (put === undefined) throw new Violation('K21', `an item has the value '${value}', which was never put`)
    return put
  }

  /** @param outcome `done`, or that of the error */
  wasPut(put: KeyedPut, outcome: string | undefined): void {
    // A later put of the same write may have replaced it at once.
    const own = this.#puts
      .slice(Number(put.value))
      .filter(({ key, caller }) => key === put.key && caller === put.caller)
    if (outcome === 'done' && !own.some(({ state }) => state === 'committed'))
      throw new Violation('K21', `${put.value} was put, and has never been in the queue`)
    if (outcome === 'done' || outcome === 'unknown') return
    if (put.state === 'committed') throw new Violation('K21', `the put of ${put.value} failed, and took effect`)
    put.state = 'refused'
  }

  /** @param now undefined if the clocks do not agree */
  delivered({ value, lease, priority, deliveries }: QueueItem<string>, now: number | undefined): void {
    const put = this.putOf(value)
    const claim = this.#claims.get(lease.path)!
    if (claim.isPaused) throw new Violation('K22', `${value} was claimed during a pause, and runs`)
    if (put !== claim.last) throw new Violation('K21', `${value} runs in place of ${claim.last?.value}`)
    if (deliveries > claim.claims) throw new Violation('K21', `${value} counts the deliveries of an older value`)
    if (priority !== put.priority) throw new Violation('K21', `${value} has the priority of an older value`)
    if (now !== undefined && now < put.dueAt) throw new Violation('K21', `${value} runs ${put.dueAt - now} ms early`)
    if (now !== undefined && now < put.postponedUntil)
      throw new Violation('K18', `${value} runs ${put.postponedUntil - now} ms before the end of its postponement`)
  }

  /**
   * Allows the removal of items in this state, until the returned function is called.
   * @param isConfirmed allows it only for the values that are in that state now
   */
  allowRemoval(state: State, isConfirmed: boolean): () => void {
    const confirmed = isConfirmed ? new Map(this.#keysIn(state).map(({ id, last }) => [id!, last])) : undefined
    const removal = { state, confirmed }
    this.#removals.add(removal)
    return () => this.#removals.delete(removal)
  }

  /** The put that a row stands for. That of a run stays the same when the row shows the value of a later put. */
  listedPut({ id, status, deliveries, value, takenAt }: ListedItem<string>): KeyedPut {
    if (status !== 'running' || deliveries > 0) return this.putOf(value)
    // A replica that lags may list a run that later ones have followed.
    const runs = [...this.#claims].filter(
      ([lease, { isReplaced, time }]) => nameOf(parentOf(lease)) === id && !isReplaced && time <= takenAt!.getTime(),
    )
    return runs.at(-1)?.[1].last ?? this.putOf(value)
  }

  /** K34: a running item without the label has the value that a taker has claimed. */
  checkLabel({ id, status, value, hasLaterPut }: ListedItem<string>): void {
    if (status !== 'running' || hasLaterPut) return
    const put = this.putOf(value)
    if (![...this.#claims].some(([lease, { last }]) => nameOf(parentOf(lease)) === id && last === put))
      throw new Violation('K34', `${value} is listed as running, and no taker has claimed it`)
  }

  /** Allows the removal of one listed value, until `wasRemoved`. */
  removes(id: string, put: KeyedPut, running: boolean): ItemRemoval {
    const removal = { id, put, running, isDone: false, mayRefuse: false }
    this.#itemRemovals.add(removal)
    this.#noteRefusals()
    return removal
  }

  /** For a call whose outcome is known. @param result undefined if it has failed */
  wasRemoved(removal: ItemRemoval, result: boolean | undefined): void {
    const { put, isDone, mayRefuse } = removal
    this.#itemRemovals.delete(removal)
    if (result === true && !isDone)
      throw new Violation('K24', `remove reports ${put.value} as removed, which it is not`)
    if (result === false && !mayRefuse) throw new Violation('K24', `remove has left ${put.value}`)
  }

  /** Returns a check for the end of a call that must change all items in this state. */
  expectChangeOf(call: string, state: State): () => void {
    const before = this.#keysIn(state).map(key => ({ key, changes: key.changes }))
    return () => {
      const left = before.find(({ key, changes }) => key.changes === changes)
      if (left !== undefined) throw new Violation('K22', `${call} has left ${left.key.id}`)
    }
  }

  committed({ changes, proposal: { time } }: Committed): void {
    const own = changes.filter(({ path }) => path.startsWith(`${this.#root}/`))
    if (own.length === 0) return
    const deletes = (folder: string, name?: string) =>
      own.some(
        ({ type, path }) => type === 'deleted' && parentOf(path) === folder && (name ?? nameOf(path)) === nameOf(path),
      )
    const items = this.#items()
    // The writes of takers have no receipt.
    const isOfCaller = own.some(({ type, path }) => type === 'created' && parentOf(path) === `${this.#root}/puts`)
    for (const [name, key] of this.#keys) {
      const { id, last } = key
      if (id === undefined) continue
      if (own.some(({ path }) => path.includes(id))) key.changes++
      const lease = own.find(({ type, path }) => type === 'deleted' && parentOf(path) === `${this.#root}/entries/${id}`)
      if (isOfCaller && lease !== undefined) {
        const claim = items.has(name) ? this.#claims.get(lease.path) : undefined
        const put = items.has(name) ? claim?.last : last
        // No value runs under such a claim, so its end takes nothing from a later put.
        const calls = claim?.isReplaced ? [...this.#itemRemovals].map(call => call.put) : [put]
        if (!calls.map(each => this.#isAskedFor(id, each, true)).includes(true))
          throw new Violation('K24', `${put?.value} is removed while it runs, and no call has asked for that`)
      }
      if (items.has(name)) continue
      key.id = undefined
      if (lease !== undefined) {
        if (!isOfCaller && !last!.hasRun)
          throw new Violation('K21', `${last!.value} is the last value of its key, and has never run`)
        continue
      }
      key.removals++
      if (!this.#isAskedFor(id, last, false) && key.cancels === 0)
        this.#checkRemoval(id, last!, deletes(`${this.#root}/dead`, id) ? 'dead' : 'queued')
    }
    for (const [name, { id, put }] of items) this.#found(this.key(name), id, put)
    for (const { type, path } of own) {
      if (type === 'created' && parentOf(path) === `${this.#root}/dead`) this.#checkDeath(nameOf(path))
      const key = [...this.#keys.values()].find(({ id }) => parentOf(path) === `${this.#root}/entries/${id}`)
      if (type !== 'created' || key === undefined) continue
      const pointer = this.#chain.now(`${this.#root}/keys/${hashOf(key.id!)}/${key.id}`)
      const isReplaced = pointer?.value?.includes('"priority"') === true
      this.#claims.set(path, { last: key.last, claims: ++key.claims, isPaused: this.isPaused, time, isReplaced })
    }
    if (this.#names('keys').length !== items.size) throw new Violation('K21', 'a key has no item')
    this.#noteRefusals()
  }

  /** A restore has lost some puts, and has brought back some items that were done. */
  wentBack(): void {
    for (const removal of this.#removals) removal.confirmed = undefined
    for (const put of this.#puts) put.postponedUntil = 0
    const items = this.#items()
    for (const [name, key] of this.#keys)
      Object.assign(key, { id: items.get(name)?.id, last: items.get(name)?.put, claims: Number.POSITIVE_INFINITY })
  }

  #isAskedFor(id: string, put: KeyedPut | undefined, isRunning: boolean): boolean {
    const calls = [...this.#itemRemovals].filter(
      call => call.id === id && call.put === put && (call.running || !isRunning),
    )
    for (const call of calls) call.isDone = true
    return calls.length > 0
  }

  #noteRefusals(): void {
    for (const call of this.#itemRemovals) {
      const { id, last } = this.key(call.put.key)
      const isHeld = !call.running && this.#names(`entries/${id}`).length > 0
      call.mayRefuse ||= id !== call.id || last !== call.put || isHeld
    }
  }

  #checkRemoval(id: string, put: KeyedPut, state: State): void {
    const calls = [...this.#removals].filter(removal => removal.state === state)
    const row = [...this.#itemRemovals].some(call => call.id === id) ? 'K24' : 'K22'
    if (calls.length === 0) throw new Violation(row, `${put.value} is removed, and no call has asked for that`)
    if (calls.every(({ confirmed }) => confirmed !== undefined && confirmed.get(id) !== put))
      throw new Violation(row, `${put.value} is removed, and was not ${state} at the confirmation`)
  }

  #checkDeath(id: string): void {
    const { last, claims } = [...this.#keys.values()].find(key => key.id === id)!
    if (!last!.hasFailed && claims - last!.postponed < this.#deliveriesMax)
      throw new Violation(
        'K18',
        `${last!.value} is dead after ${claims} deliveries, ${last!.postponed} of them postponed`,
      )
  }

  #keysIn(state: State): Key[] {
    const stateOf = (id: string): State => {
      if (this.#names('dead').includes(id)) return 'dead'
      return this.#names(`entries/${id}`).length > 0 ? 'running' : 'queued'
    }
    return [...this.#keys.values()].filter(({ id }) => id !== undefined && stateOf(id) === state)
  }

  #found(key: Key, id: string, put: KeyedPut): void {
    const isNew = key.id === undefined
    key.id = id
    if (put === key.last && !isNew) return
    if (put.state === 'refused') throw new Violation('K21', `${put.value} is in the queue although its put failed`)
    if (put.state === 'committed') throw new Violation('K21', `${put.value} has come back after ${key.last?.value}`)
    if (key.last?.caller === put.caller && Number(key.last.value) > Number(put.value))
      throw new Violation('K21', `${put.value} has replaced the later ${key.last.value}`)
    put.state = 'committed'
    key.last = put
    key.claims = 0
  }

  /** By key. */
  #items(): Map<string, { readonly id: string; readonly put: KeyedPut }> {
    const items = new Map<string, { id: string; put: KeyedPut }>()
    for (const id of this.#names('entries')) {
      const put = this.putOf(this.#chain.now(`${this.#root}/entries/${id}`)?.value)
      if (items.has(put.key)) throw new Violation('K21', `the key ${put.key} has two items`)
      items.set(put.key, { id, put })
    }
    return items
  }

  #names(folder: string): readonly string[] {
    return this.#chain.now(`${this.#root}/${folder}`)?.children ?? []
  }
}
