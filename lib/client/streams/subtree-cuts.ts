/**
 * Follows a subtree by events and single reads, and finds its consistent cuts (its state at one zxid).
 *
 * An event arrives before every reply that reflects its change (W1). So at each reply, every znode read so far is
 * current, except the dirty ones, which had an event since. Reads go in rounds, and each round ends in a cut.
 * - If no znode is dirty, the znodes read are the state at that reply.
 * - If the next round reads the dirty znodes before they change again, it completes the state at the cut.
 * - Znodes that keep changing are read in one multiRead at the end of a round, so that they are clean at its cut.
 * - If each round finds other znodes dirty, that multiRead also has unchanged znodes. Their bytes are limited in
 *   proportion to the changes, so the cost of a write does not grow with the size of the subtree.
 */

import type { MultiReadRequest, ReadStep } from '../../model/messages/request.ts'
import type { Response } from '../../model/messages/response.ts'
import { joinPath } from '../../model/tree/path.ts'
import { isTicketPath } from '../../model/tree/ticket-paths.ts'
import { isAfter, later, ZERO, type Zxid } from '../../model/zxid.ts'
import type { ChannelEvent } from '../channel/channel.ts'
import type { FollowedZnode } from '../channel/subtree-feed.ts'

export const IN_FLIGHT_MAX = 256
const TOGETHER_MAX = 1000
/** After this many rounds without a consistent state, znodes are read in one multiRead. */
const ROUNDS_APART = 2
/** After this many rounds, the multiRead also has znodes that have not changed since the last state. */
const ROUNDS_NARROW = 4
/** After this many rounds the writers are too fast. An inexact state is reported, so that the receiver keeps up. */
const ROUNDS_MAX = 8
/** The unchanged znodes of a multiRead have at most this many times the bytes of the changed ones. */
const UNCHANGED_BYTES_FACTOR = 16
/** They may always have this many bytes, so that a small subtree is read whole. */
const UNCHANGED_BYTES_MIN = 128 * 1024
/** An unchanged znode is left out if it is this many times larger than the changed ones. */
const UNCHANGED_SIZE_FACTOR = 4
/** About the size of a reply without its data. */
const REPLY_BYTES = 80

export interface Cut {
  readonly zxid: Zxid
  /** The number of events received up to the cut. */
  readonly events: number
}

interface CutDependencies {
  /** A missing or unreadable znode gets an error reply. So does a `multiRead` that is too large. */
  read(request: ReadStep | MultiReadRequest, answered: (response: Response, zxid: Zxid) => void): void
  /**
   * @param znodes those read since the last call; undefined if missing.
   * @param isExact false if some of them may be newer than the cut.
   */
  found(cut: Cut, znodes: ReadonlyMap<string, FollowedZnode | undefined>, isExact: boolean): void
  /** The most single reads in flight. @default 256 */
  readonly inFlightMax?: number | undefined
  /** The most znodes in one `multiRead`. @default 1000 */
  readonly togetherMax?: number | undefined
}

export class SubtreeCuts {
  events = 0
  readonly #dependencies: CutDependencies
  /** The dirty znodes, each with the first zxid at which a reply reflects its change. */
  readonly #dirty = new Map<string, Zxid>()
  #znodes = new Map<string, FollowedZnode | undefined>()
  /** The znodes that were read again since the last state, with their bytes. They are the likeliest to change again. */
  readonly #changed = new Map<string, number>()
  /** The bytes of all znodes if they fit one multiRead, and otherwise of those that were read last. */
  readonly #known = new Map<string, number>()
  readonly #togetherMax: number
  #todo: ReadStep[] = []
  /** The steps of the multiRead that ends this round. */
  #together: ReadStep[] = []
  #endsTogether = false
  /** A multiRead has failed since the last state. */
  #isTogetherRefused = false
  #inFlight = 0
  #inFlightMax = IN_FLIGHT_MAX
  #isReading = false
  /** The cut that ended the previous round, if this round followed it directly. */
  #cut: Cut | undefined
  /** This round has read a znode that is newer than the cut. */
  #isPastCut = false
  #rounds = 0
  /** The zxid of the last single read. */
  #zxid = ZERO

  constructor(dependencies: CutDependencies) {
    this.#dependencies = dependencies
    this.#togetherMax = dependencies.togetherMax ?? TOGETHER_MAX
  }

  /** Reads the whole subtree. Its watch must be registered. */
  begin(root: string, recursive: boolean, inFlightMax = IN_FLIGHT_MAX): void {
    this.#inFlightMax = inFlightMax
    this.#isReading = true
    this.#todo = recursive ? dataAndChildrenOf(root) : [dataOf(root)]
    this.#readOn()
  }

  noticed({ path, readAt = ZERO }: ChannelEvent): void {
    if (isTicketPath(path)) return
    this.events++
    this.#dirty.set(path, readAt)
    // More events of the same transaction may follow, so this moment is no cut.
    if (!this.#isReading) this.#nextRound(undefined)
  }

  #nextRound(cut: Cut | undefined): void {
    this.#isReading = this.#dirty.size > 0
    if (!this.#isReading) return
    this.#inFlightMax = this.#dependencies.inFlightMax ?? IN_FLIGHT_MAX
    this.#cut = cut
    this.#todo = [...this.#dirty.keys()].map(dataOf)
    for (const path of this.#dirty.keys()) this.#changed.set(path, this.#known.get(path) ?? REPLY_BYTES)
    this.#together = this.#pathsTogether().map(dataOf)
    this.#endsTogether = this.#together.length > 0
    // An event may come from a read that is newer than the cut: see `ChannelEvent.readAt`.
    this.#isPastCut = [...this.#dirty.values()].some(from => isAfter(from, cut?.zxid ?? ZERO))
    this.#dirty.clear()
    this.#readOn()
  }

  /** The znodes for the multiRead of this round. Empty for a round without one. */
  #pathsTogether(): string[] {
    if (this.#rounds < ROUNDS_APART || this.#isTogetherRefused || this.#changed.size > this.#togetherMax) return []
    const unchanged = this.#rounds < ROUNDS_NARROW ? [] : this.#cheapUnchanged()
    return [...this.#changed.keys(), ...unchanged].slice(0, this.#togetherMax)
  }

  /** The smallest unchanged znodes, up to the limits on their bytes. */
  *#cheapUnchanged(): Generator<string> {
    const sizes = [...this.#changed.values()].sort((a, b) => a - b)
    // The upper quartile, so that a few large changes do not raise the limits.
    const usualBytes = sizes[Math.floor(0.75 * sizes.length)]!
    let bytesLeft = Math.max(UNCHANGED_BYTES_FACTOR * usualBytes * sizes.length, UNCHANGED_BYTES_MIN)
    for (const [path, bytes] of [...this.#known].sort(([, a], [, b]) => a - b)) {
      if (this.#changed.has(path)) continue
      bytesLeft -= bytes
      if (bytesLeft < 0 || bytes > UNCHANGED_SIZE_FACTOR * usualBytes) return
      yield path
    }
  }

  #readOn(): void {
    while (this.#inFlight < this.#inFlightMax && this.#todo.length > 0) {
      const step = this.#todo.pop()!
      this.#inFlight++
      this.#dependencies.read(step, (response, zxid) => this.#answered(step, response, zxid))
    }
    if (this.#todo.length > 0 || this.#together.length === 0) return
    const steps = this.#together.splice(0)
    this.#dependencies.read({ kind: 'multiRead', steps }, (response, zxid) => {
      if (response.kind !== 'multiRead') {
        this.#isTogetherRefused = true
        // A refusal may come between two events of one transaction, so this moment is no cut.
        return this.#dirty.size === 0 ? this.#endRound(this.#zxid) : this.#nextRound(undefined)
      }
      for (const [at, result] of response.results.entries()) this.#take(steps[at]!.path, result, zxid)
      this.#endRound(later(zxid, this.#zxid))
    })
  }

  #answered({ kind, path }: ReadStep, response: Response, zxid: Zxid): void {
    this.#inFlight--
    this.#zxid = zxid
    if (kind === 'getData') this.#take(path, response, zxid)
    else if (response.kind === 'children')
      for (const child of response.children.map(name => joinPath(path, name)))
        if (!isTicketPath(child)) this.#todo.push(...dataAndChildrenOf(child))
    this.#readOn()
    if (this.#inFlight > 0) return
    this.#rounds++
    if (this.#dirty.size > 0 && this.#cut !== undefined && (!this.#isPastCut || this.#rounds >= ROUNDS_MAX))
      this.#found(this.#cut, !this.#isPastCut)
    if (!this.#endsTogether) this.#endRound(zxid)
  }

  #take(path: string, response: Response, zxid: Zxid): void {
    this.#znodes.set(path, response.kind === 'data' ? response : undefined)
    if (response.kind === 'data') {
      const bytes = REPLY_BYTES + (response.data?.length ?? 0)
      this.#known.set(path, bytes)
      if (this.#changed.has(path)) this.#changed.set(path, bytes)
    } else this.#known.delete(path)
    if (this.#known.size > this.#togetherMax) this.#known.clear()
    const from = this.#dirty.get(path)
    if (from === undefined) return
    this.#isPastCut = true
    if (!isAfter(from, zxid)) this.#dirty.delete(path)
  }

  #endRound(zxid: Zxid): void {
    const cut = { zxid, events: this.events }
    if (this.#dirty.size === 0) this.#found(cut, true)
    this.#nextRound(cut)
  }

  #found(cut: Cut, isExact: boolean): void {
    const znodes = this.#znodes
    this.#znodes = new Map()
    this.#changed.clear()
    this.#isTogetherRefused = false
    this.#rounds = 0
    this.#dependencies.found(cut, znodes, isExact)
  }
}

const dataOf = (path: string): ReadStep => ({ kind: 'getData', path, watch: false })
const dataAndChildrenOf = (path: string): ReadStep[] => [dataOf(path), { kind: 'getChildren', path, watch: false }]
