/**
 * K7: the items of a queue, as its callers know them, compared with the one committed sequence.
 * - Each value is put once, and is in the queue at most once.
 * - It leaves only after a taker has marked it done.
 */
import { parentOf } from '../../../lib/model/tree/path.ts'
import type { QueueItem } from '../../../lib/recipes/index.ts'
import { Violation } from '../checkers/violation.ts'
import type { Chain, Committed } from '../host/checkers/chain.ts'
import type { Store } from './store.ts'
import type { Unsettled } from './trials/trial.ts'

interface Item {
  /** Its znode, also after its end. Undefined until it is in the queue. */
  path: string | undefined
  /** The takers that have marked it done, except those that were refused. */
  readonly ends: Set<QueueItem<string>>
  /** It must never be in the queue. */
  refused: boolean
  readonly store: Store
}

export class QueueItems {
  readonly #chain: Chain
  readonly #root: string
  readonly #store: () => Store
  readonly #items = new Map<string, Item>()
  readonly #byPath = new Map<string, Item>()

  constructor(chain: Chain, root: string, store: () => Store) {
    this.#chain = chain
    this.#root = root
    this.#store = store
  }

  /** The number of items that can be taken, now or after their delay. */
  get left(): number {
    const dead = this.#chain.now(`${this.#root}/dead`)?.children.length ?? 0
    return (this.#chain.now(this.#entries)?.children.length ?? 0) - dead
  }

  /** The value of a new item. */
  next(): string {
    const value = `item ${this.#items.size}`
    this.#items.set(value, { path: undefined, ends: new Set(), refused: false, store: this.#store() })
    return value
  }

  /** The store that the taker of an item writes to. */
  storeOf({ value }: QueueItem<string>): Store {
    return this.#items.get(value!)!.store
  }

  /** @param outcome `done`, or that of the error */
  wasPut(value: string, outcome: string | undefined): void {
    const item = this.#items.get(value)!
    if (outcome === 'done' && item.path === undefined) throw new Violation('K7', `${value} was put and is not there`)
    if (outcome === 'done' || outcome === 'unknown') return
    if (item.path !== undefined) throw new Violation('K7', `the put of ${value} failed, and it is there`)
    item.refused = true
  }

  ends(taken: QueueItem<string>): void {
    this.#items.get(taken.value!)!.ends.add(taken)
  }

  /** @param outcome `done`, or that of the error */
  ended(taken: QueueItem<string>, outcome: string | undefined): void {
    const { value } = taken
    const item = this.#items.get(value!)!
    const isThere = this.#chain.now(item.path!) !== undefined
    if (outcome === 'done' && isThere) throw new Violation('K7', `${value} is done and still there`)
    if (outcome === 'done' || outcome === 'unknown') return
    item.ends.delete(taken)
    // A taker that has lost its lease may finish after the next taker has completed the item.
    if (!isThere && item.ends.size === 0) throw new Violation('K7', `${value} could not be done, and is gone`)
  }

  committed({ changes }: Committed): void {
    for (const { type, path } of changes) {
      if (type === 'dataChanged' || parentOf(path) !== this.#entries) continue
      if (type === 'created') this.#created(path)
      else if (this.#byPath.get(path)?.ends.size === 0) throw new Violation('K7', `${path} is lost`)
    }
  }

  /** A restore has lost some puts, and has brought back some items that were done. */
  wentBack(): void {
    for (const item of this.#items.values()) item.path = undefined
    this.#byPath.clear()
    for (const name of this.#chain.now(this.#entries)?.children ?? []) this.#created(`${this.#entries}/${name}`)
  }

  /** K7: an item that is neither free, nor delayed, nor a dead letter would never be delivered again. */
  stuck(): Unsettled | undefined {
    const names = (folder: string): readonly string[] => this.#chain.now(`${this.#root}/${folder}`)?.children ?? []
    const parked = [...names('dead'), ...names('delayed')]
    const stuck = names('taken').find(id => !parked.some(name => name.endsWith(id)))
    return stuck === undefined ? undefined : { row: 'K7', what: `${stuck} can never be taken` }
  }

  get #entries(): string {
    return `${this.#root}/entries`
  }

  #created(path: string): void {
    const value = this.#chain.now(path)?.value ?? ''
    const item = this.#items.get(value)
    if (item === undefined) throw new Violation('K7', `${path} has the value '${value}', which was never put`)
    if (item.path !== undefined || item.refused)
      throw new Violation('K7', `${value} is in the queue ${item.refused ? 'although its put failed' : 'twice'}`)
    item.path = path
    this.#byPath.set(path, item)
  }
}
