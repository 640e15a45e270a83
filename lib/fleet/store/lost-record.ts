/**
 * What any member does when the store has lost the fleet's record. It acts on the reads of the other tasks.
 * - Without a leader, it writes the last record that it knows, so that no new instance begins empty. That record may be
 *   stale, so it is retired until a leader writes.
 * - If another fleet has taken the store, it tells that fleet. Members that have opened since then report that they are
 *   not healthy, so that a rollout stops before it ends the fleet that has the data.
 */
import { blockingCause, type HealthCause, warningCause } from '../../model/health-causes.ts'
import { addressesIn } from '../join/peer-query.ts'
import type { Found } from './fleet-store.ts'
import { type FleetRecord, type Relation, relationOf } from './record.ts'
import { mayRewriteLostRecord } from './store-permissions.ts'
import { type StoreContext, StoreTask } from './store-task.ts'

/** Longer than several rounds of the other fleet. */
const TOLD_MS = 30_000
const KEEP_THE_FIRST =
  'Stop no instance of the first fleet: it has the data. Stop those of the second fleet, save their data with ' +
  'vivarium backup --store, then empty the store. See docs/troubleshooting.md#store-conflict'

export class LostRecord extends StoreTask {
  readonly #openedAt: number
  #found: Found | undefined
  /** The latest record of this fleet, and when the store last had one. */
  #known: { readonly record: FleetRecord; readonly at: number } | undefined
  #taken: HealthCause | undefined
  #told: { readonly cause: HealthCause; readonly at: number } | undefined

  constructor(context: StoreContext) {
    super(context)
    const { store, options } = context
    this.#openedAt = options.clock.now()
    if (store.last !== undefined) this.#saw({ record: store.last })
    store.onRecord = found => this.#saw(found)
  }

  /** The store was this fleet's, and has the record of another. */
  get isTaken(): boolean {
    return this.#taken !== undefined
  }

  get cause(): HealthCause | undefined {
    const isRecent = this.#told !== undefined && this.context.options.clock.now() < this.#told.at + TOLD_MS
    return this.#taken ?? (isRecent ? this.#told!.cause : undefined)
  }

  /** @param lostMs how long ago the fleet at that address has last seen its record in this store */
  told(address: string, lostMs: number): void {
    const [now, isNews] = [this.context.options.clock.now(), this.cause === undefined]
    const message = `a first fleet runs at ${address}. The store has lost its data, and this second fleet lacks them`
    // If this member was here before, the other fleet has come to a wrong store.
    const cause =
      now - lostMs <= this.#openedAt
        ? blockingCause('store-conflict', message, KEEP_THE_FIRST)
        : warningCause('store-conflict', `another fleet at ${address} uses this store too`)
    this.#told = { cause, at: now }
    if (isNews) this.warn(cause)
  }

  protected override get trigger(): string {
    return ''
  }

  protected override async run(signal: AbortSignal): Promise<number> {
    const { host, options, sendRequest } = this.context
    const [found, known, { role }] = [this.#found, this.#known, host.core.status]
    this.#found = undefined
    if (found === undefined || known === undefined) return Number.POSITIVE_INFINITY
    if (found.record === undefined) {
      if (role === 'looking') await this.#repair(found, known.record, signal)
    } else if (role === 'leading' || role === 'looking') {
      const request = { kind: 'query', storeLostMs: Math.ceil(options.clock.now() - known.at) } as const
      const own = addressesIn(host.core.status.list)
      const others = addressesIn(found.record.list).filter(at => !own.includes(at))
      await Promise.all(others.map(at => sendRequest(at, request, signal)))
    }
    return Number.POSITIVE_INFINITY
  }

  async #repair(found: Found, known: FleetRecord, signal: AbortSignal): Promise<void> {
    const { store } = this.context
    const ofBackup = await store.relationTo(found, known.list, signal)
    if (!mayRewriteLostRecord(store.doubt, ofBackup)) return
    if (await store.write(found, { ...known, retired: true }, signal))
      this.warn(warningCause('store-damaged', 'the record in the store was lost; this member has written it again'))
  }

  #saw(found: Found): void {
    const { record } = found
    const isOwn = record !== undefined && this.#relationOf(record) !== 'foreign'
    if (isOwn) {
      const isRolledBack = record.generation < (this.#known?.record.generation ?? 0)
      this.#known = { record: isRolledBack ? this.#known!.record : record, at: this.context.options.clock.now() }
      this.#found = this.#taken = undefined
      return
    }
    if (record !== undefined && this.#known !== undefined && this.#taken === undefined) {
      const message = 'a second fleet has taken the store, so the data of this first fleet have no backup'
      this.#taken = { ...warningCause('store-conflict', message), next: KEEP_THE_FIRST }
      this.warn(this.#taken)
    }
    this.#found = found
    this.wake()
  }

  #relationOf({ list }: FleetRecord): Relation {
    const { links, core } = this.context.host
    return relationOf(list, links.known.committed ?? core.status.appliedList)
  }
}
