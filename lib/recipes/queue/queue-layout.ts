/**
 * The znodes of a queue. kazoo's LockingQueue uses only `entries` and `taken`.
 *
 * | znode | meaning |
 * | --- | --- |
 * | `entries/entry-PPP-NNNNNNNNNN` | an item: priority, number, and as data its value |
 * | `entries/entry-PPP-NNNNNNNNNN-<random>~<hash>` | an item with a key: queue-keys.ts |
 * | `keys/<hash>/<entry>` | the pointer of a key to its item |
 * | `paused` | no taker takes an item while it exists |
 * | `entries/<entry>/<uuid>` | ephemeral: the lease of its taker |
 * | `taken/<entry>` | the item's lock. Ephemeral with the taker's name, or persistent while the item is parked |
 * | `delayed/<time>-<entry>`, `dead/<entry>` | why the item is parked: until that time, or as a dead letter |
 * | `returned/<entry>` | how the earlier deliveries of the item have ended: delivery-record.ts |
 * | `takers/` | ephemeral: the wait queue of processes with idle takers |
 * | `puts/<uuid>-<count>-items-NNNNNNNNNN` | ephemeral: the room that a put in flight has reserved |
 * | `puts/<uuid>` | ephemeral: the receipt of a recent write that needed no reservation |
 */

import { type MultiOp, op } from '../../client/calls/transaction.ts'
import { text } from '../../client/values/codec.ts'
import type { Stat } from '../../client/values/stat.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { joinPath } from '../../model/tree/path.ts'
import type { TimeBounds } from '../lease/leader-time.ts'
import { compareSequence, sequenceOf } from '../lease/sequence.ts'

export const TAKER = '-taker-'
const TIME_DIGITS = 15
/** Follows the time in the name of a delay in place of `-`, if the time is that of a process (leader-time.ts). */
const LOCAL = '+'
const PREFIX_LENGTH = 'entry-PPP-'.length
const NUMBER_DIGITS = 10
/** 132 bits in base64url. */
export const HASH_LENGTH = 22
const KEYED_LENGTH = `entry-PPP-NNNNNNNNNN-RRRRRRRR~`.length + HASH_LENGTH

export class QueueLayout {
  readonly root: string
  readonly entries: string
  readonly taken: string
  readonly delayed: string
  readonly dead: string
  readonly returned: string
  readonly takers: string
  readonly puts: string
  readonly keys: string
  readonly paused: string

  constructor(root: string) {
    this.root = root
    this.entries = joinPath(root, 'entries')
    this.taken = joinPath(root, 'taken')
    this.delayed = joinPath(root, 'delayed')
    this.dead = joinPath(root, 'dead')
    this.returned = joinPath(root, 'returned')
    this.takers = joinPath(root, 'takers')
    this.puts = joinPath(root, 'puts')
    this.keys = joinPath(root, 'keys')
    this.paused = joinPath(root, 'paused')
  }

  entry(id: string): string {
    return joinPath(this.entries, id)
  }

  lock(id: string): string {
    return joinPath(this.taken, id)
  }

  record(id: string): string {
    return joinPath(this.returned, id)
  }

  letter(id: string): string {
    return joinPath(this.dead, id)
  }

  key(hash: string): string {
    return joinPath(this.keys, hash)
  }

  /** Only for an item with a key. */
  pointer(id: string): string {
    return joinPath(this.key(hashOf(id)!), id)
  }

  /**
   * Parks an item that has no lock for `delay` ms. With a key, its lock names the delay, so a put needs no listing.
   * @param length the data of the delay's znode, from `lengthData`
   */
  park(id: string, now: TimeBounds, delay: number, acl: Acl, length: Uint8Array | undefined): MultiOp<Uint8Array>[] {
    const name = delayName(id, now.latest + delay, now.isLocal)
    const data = hashOf(id) === undefined ? undefined : text.encode(name)
    return [op.create(this.lock(id), data, { acl }), op.create(joinPath(this.delayed, name), length, { acl })]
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

/** The name of an item with a key. It cannot be sequential, because the same transaction creates its pointer. */
export function keyedEntry(
  priority: number,
  position: { readonly number: number } | { readonly until: number },
  random: string,
  hash: string,
): string {
  if ('until' in position) return delayedEntry(priority, position.until, `${random}~${hash}`)
  return `${numberedEntry(priority, position.number)}-${random}~${hash}`
}

/** The hash of an item's key. Undefined without a key. */
export function hashOf(id: string): string | undefined {
  return id.length >= KEYED_LENGTH && id.at(-HASH_LENGTH - 1) === '~' ? id.slice(-HASH_LENGTH) : undefined
}

/** The number of the next sequential child. `cversion` counts creations and deletions. */
export function nextNumber({ cversion, numChildren }: Stat): number {
  return (cversion + numChildren) >>> 1
}

export function priorityOf(id: string): number {
  return Number(/^entry-(\d{3})-/.exec(id)?.[1] ?? 0)
}

/** The order of delivery: by priority, then the items that were put with a delay, then by sequence number. */
export function compareEntries(a: string, b: string): number {
  // Numbers without a sign sort as text.
  if (a.length === b.length && a[PREFIX_LENGTH] !== '-' && b[PREFIX_LENGTH] !== '-') return compareText(a, b)
  const byPriority = compareText(a.slice(0, PREFIX_LENGTH), b.slice(0, PREFIX_LENGTH))
  return byPriority || compareNumbered(a, b, numberIn)
}

/** The sequence number of an item. 0 if it was put with a delay, or has another name. */
export function numberOf(id: string): number {
  return Number(id.slice(PREFIX_LENGTH, PREFIX_LENGTH + NUMBER_DIGITS)) || 0
}

/** The name that an item without a key would have with this number. */
export function numberedEntry(priority: number, number: number): string {
  return entryPrefix(priority) + String(number).padStart(NUMBER_DIGITS, '0')
}

function numberIn(id: string): string {
  return id.slice(PREFIX_LENGTH, id.length === KEYED_LENGTH ? PREFIX_LENGTH + NUMBER_DIGITS : undefined)
}

/** The order of the wait queue. */
export function compareTakers(a: string, b: string): number {
  return compareNumbered(a, b, name => name.slice(name.lastIndexOf(TAKER) + TAKER.length))
}

/** Names without a number come first. */
function compareNumbered(a: string, b: string, suffixOf: (name: string) => string): number {
  const first = sequenceOf(suffixOf(a))
  const second = sequenceOf(suffixOf(b))
  if (first !== undefined && second !== undefined) return compareSequence(first, second) || compareText(a, b)
  return Number(first !== undefined) - Number(second !== undefined) || compareText(a, b)
}

export function compareText(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0
}

/** The name of a znode in `delayed`. */
export function delayName(id: string, until: number, isLocal: boolean): string {
  return `${digits(until)}${isLocal ? LOCAL : '-'}${id}`
}

/** Parses the name of a znode in `delayed`. */
export function delayOf(name: string): { readonly id: string; readonly until: number; readonly isLocal: boolean } {
  const until = Number(name.slice(0, TIME_DIGITS))
  return { id: name.slice(TIME_DIGITS + 1), until, isLocal: name[TIME_DIGITS] === LOCAL }
}

/** The data of a delay's znode. Only a local delay needs any: the length of another one follows from its `ctime`. */
export function lengthData(now: TimeBounds, delay: number): Uint8Array | undefined {
  return now.isLocal ? text.encode(String(Math.ceil(delay))) : undefined
}

/** The length of a delay in ms. Infinite for a local delay without data, as release 0.3 writes it. */
export function lengthOf(name: string, data: Uint8Array | undefined, { ctime }: Stat): number {
  const { until, isLocal } = delayOf(name)
  if (!isLocal) return until - ctime
  return Number(new TextDecoder().decode(data)) || Number.POSITIVE_INFINITY
}

export function reservationLabel(count: number): string {
  return `-${count}-items-`
}

/** Parses the name of a znode in `puts`. Undefined for another name, such as one that release 0.2 writes. */
export function reservationOf(name: string): { name: string; count: number; number: number } | undefined {
  const [, count, suffix = ''] = /-(\d{1,4})-items-(.*)$/.exec(name) ?? []
  const number = sequenceOf(suffix)
  return number === undefined ? undefined : { name, count: Number(count), number }
}

/**
 * How often an item was delivered. Each claim creates a child, and `cversion` counts creations and deletions.
 * `version` counts the claims that were given up.
 */
export function deliveriesOf({ cversion, numChildren, version }: Stat): number {
  return (cversion + numChildren) / 2 - version
}

function digits(time: number): string {
  return String(Math.ceil(time)).padStart(TIME_DIGITS, '0')
}
