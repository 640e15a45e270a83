/**
 * The reads that the subscribers of one topic share within a client. It exists only while a subscriber reads.
 * - Subscribers that need the same message or listing at about the same time get the answer of one call.
 * - All topics of a client share one limit of reads in flight, which leaves room for the calls of the application.
 */
import { op } from '../../client/calls/transaction.ts'
import type { Client } from '../../client/client.ts'
import { type ClientInternals, internalsOf } from '../../client/session/client-internals.ts'
import type { Stat } from '../../client/values/stat.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import { ConcurrencyLimit, callsAtOnce } from '../lease/concurrency-limit.ts'
import { PerPath } from '../lease/per-path.ts'
import { numbersIn, type TopicLayout } from './topic-layout.ts'

/** How many messages a subscriber asks for at once, and how many are kept for the others. */
export const READS_AT_ONCE = 250

/** Undefined if the topic has never had a message. */
type Listing = { readonly stat: Stat; readonly numbers: readonly number[] } | undefined
/** Undefined if the message is deleted. */
type Message = { readonly value: Uint8Array | undefined; readonly stat: Stat } | undefined

const sources = new PerPath<TopicSource>()
const limits = new WeakMap<ClientInternals, ConcurrencyLimit>()

export class TopicSource {
  readonly #zk: Client
  readonly #layout: TopicLayout
  readonly #unused: AbortSignal
  readonly #limit: ConcurrencyLimit
  /** By the folder, its epoch and the number. A message never changes, but a restore may give its number again. */
  readonly #messages = new Map<string, Promise<Message>>()
  #inFlight: Promise<Listing> | undefined
  #next: { fresh: boolean; readonly listing: Promise<Listing> } | undefined

  private constructor(zk: Client, layout: TopicLayout, unused: AbortSignal) {
    const internals = internalsOf(zk)
    this.#zk = zk
    this.#layout = layout
    this.#unused = unused
    this.#limit = limits.getOrInsertComputed(
      internals,
      () => new ConcurrencyLimit(callsAtOnce(internals, READS_AT_ONCE)),
    )
  }

  /** Calls `read` at once. @param zk has the codec `raw` */
  static use(zk: Client, layout: TopicLayout, read: (source: TopicSource) => Promise<void>): Promise<void> {
    const make = (unused: AbortSignal) => new TopicSource(zk, layout, unused)
    return sources.use({ zk, owner: internalsOf(zk), path: layout.root }, make, read)
  }

  message(folder: Stat, number: number): Promise<Message> {
    const key = `${folder.czxid} ${folder.pzxid >> 32n} ${number}`
    const known = this.#messages.get(key)
    if (known !== undefined) return known
    const signal = this.#unused
    const read = this.#limit
      .run(signal, () => this.#zk.get(this.#layout.message(number), { signal }))
      .catch(error => {
        this.#messages.delete(key)
        if (!hasCode(error, 'NO_NODE')) throw error
        return undefined
      })
    this.#messages.set(key, read)
    if (this.#messages.size > READS_AT_ONCE) this.#messages.delete(this.#messages.keys().next().value!)
    return read
  }

  /** A listing that precedes every later call of this client. */
  earliestListing(): Promise<Listing> {
    return this.#inFlight ?? this.#list(false)
  }

  /** A listing that is sent after this call. */
  nextListing(fresh: boolean): Promise<Listing> {
    const send = (): Promise<Listing> => {
      const next = this.#next!
      this.#next = undefined
      return this.#list(next.fresh)
    }
    this.#next ??= { fresh, listing: Promise.resolve(this.#inFlight).then(send, send) }
    this.#next.fresh ||= fresh
    return this.#next.listing
  }

  #list(fresh: boolean): Promise<Listing> {
    const listing = this.#zk
      .multiRead([op.getChildren(this.#layout.messages)], { signal: this.#unused, fresh })
      .finally(() => {
        if (this.#inFlight === listing) this.#inFlight = undefined
      })
      .then(([found]): Listing => {
        if (found instanceof ZooKeeperError && found.code !== 'NO_NODE') throw found
        if (found instanceof ZooKeeperError || found.stat.pzxid === found.stat.czxid) return undefined
        return { stat: found.stat, numbers: numbersIn(found.children) }
      })
    // A fresh read waits for its sync, so later calls could overtake it.
    if (!fresh) this.#inFlight = listing
    return listing
  }
}
