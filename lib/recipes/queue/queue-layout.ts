/**
 * The znodes of a queue. kazoo's LockingQueue uses only `entries` and `taken`.
 *
 * | znode | meaning |
 * | --- | --- |
 * | `entries/entry-PPP-NNNNNNNNNN` | an item: priority, number, and as data its value |
 * | `entries/<entry>/<uuid>` | ephemeral: the lease of its taker |
 * | `taken/<entry>` | the item's lock. Ephemeral with the taker's name, or persistent while the item is parked |
 * | `delayed/<time>-<entry>`, `dead/<entry>` | why the item is parked: until that time, or as a dead letter |
 * | `takers/`, `puts/` | the wait queue of takers; receipts of writes in flight (once.ts) |
 */

import { type MultiOp, op } from '../../client/calls/transaction.js'
import { internalsOf } from '../../client/session/client-internals.js'
import type { Stat } from '../../client/values/stat.js'
import { joinPath } from '../../model/tree/path.js'
import { answered } from '../lease/scope.js'
import type { AnyClient } from '../lease/znodes.js'

const TIME_DIGITS = 15

export class QueueLayout {
  readonly root: string
  readonly entries: string
  readonly taken: string
  readonly delayed: string
  readonly dead: string
  readonly takers: string
  readonly puts: string

  constructor(root: string) {
    this.root = root
    this.entries = joinPath(root, 'entries')
    this.taken = joinPath(root, 'taken')
    this.delayed = joinPath(root, 'delayed')
    this.dead = joinPath(root, 'dead')
    this.takers = joinPath(root, 'takers')
    this.puts = joinPath(root, 'puts')
  }

  /** None is a container: the entries' sequence numbers would restart, and kazoo creates its folders only once. */
  async create(zk: AnyClient, signal: AbortSignal): Promise<void> {
    const internals = internalsOf(zk)
    for (const path of [this.taken, this.delayed, this.dead, this.takers, this.puts, this.entries])
      await answered(internals, signal, () => zk.create(path, undefined, { parents: true, ifMissing: true, signal }))
  }

  entry(id: string): string {
    return joinPath(this.entries, id)
  }

  lock(id: string): string {
    return joinPath(this.taken, id)
  }

  letter(id: string): string {
    return joinPath(this.dead, id)
  }

  /** Parks an item that has no lock until a time, in ms since 1970. */
  park(id: string, until: number): MultiOp<never>[] {
    return [op.create(this.lock(id)), op.create(joinPath(this.delayed, `${digits(until)}-${id}`))]
  }
}

/** The text before an entry's sequence number. A lower priority is delivered first. */
export function entryPrefix(priority: number): string {
  return `entry-${String(priority).padStart(3, '0')}-`
}

/**
 * The name of an item that is put with a delay. It cannot be sequential, because the same transaction creates its lock.
 * Once due, it comes before the numbered items of its priority.
 */
export function delayedEntry(priority: number, until: number, suffix: string): string {
  return `${entryPrefix(priority)}0000000000-${digits(until)}-${suffix}`
}

export function priorityOf(id: string): number {
  return Number(/^entry-(\d{3})-/.exec(id)?.[1] ?? 0)
}

/** Parses the name of a znode in `delayed`. */
export function delayOf(name: string): { readonly id: string; readonly until: number } {
  return { id: name.slice(TIME_DIGITS + 1), until: Number(name.slice(0, TIME_DIGITS)) }
}

/** How often an item was delivered. Each delivery creates a child, and `cversion` counts creations and deletions. */
export function deliveriesOf({ cversion, numChildren }: Stat): number {
  return (cversion + numChildren) / 2
}

function digits(time: number): string {
  return String(Math.ceil(time)).padStart(TIME_DIGITS, '0')
}
