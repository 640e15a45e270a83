/**
 * A running member compares its store with those of the voters, because a mount or a name may come to lead elsewhere.
 * It also looks up the nonces of other peers. same-store.ts has the rules.
 * A member with another store counts as one without a store: the record is retired while it is listed.
 */

import type { PeerDescription, StoreAnswer } from '../../../host/contracts/join-messages.ts'
import { type HealthCause, warningCause } from '../../../model/health-causes.ts'
import { MAX_PEER_ID } from '../../../model/ids.ts'
import type { Member } from '../../../model/members/ensemble-config.ts'
import { bootstrapIdOf } from '../../../model/members/lineage.ts'
import type { DynamicConfig } from '../../../model/members/member-list.ts'
import { within } from '../../../platform/waits.ts'
import { named } from '../../join/initial-voters.ts'
import { waitingCause } from '../fleet-store.ts'
import { StoreTask } from '../store-task.ts'
import { ONE_STORE } from './entry-check.ts'
import { rememberStore } from './remembered-store.ts'
import { type Comparison, compareStores, isInDoubtAfter, isSame, votersWithStore } from './same-store.ts'

/** A fleet of any size makes about one write in this time. */
const COMPARE_MS = 10_000
/** The same while its members have different stores. */
const MIXED_COMPARE_MS = 2000
/** A comparison opens a connection to each voter, so it does not run beside an election or a change of voters. */
const AFTER_CHANGE_MS = 1000
/** A true successor must end this ensemble soon, also while the store is down. */
const SUCCESSOR_COMPARE_MS = 2000

export class StoreCheck extends StoreTask {
  /** The incarnations that have another store, oldest first. */
  readonly #others = new Set<string>()
  /** The bootstrap id of an ensemble that was restored from a copy of the store. */
  #restoredElsewhere: string | undefined
  #hasServed = false
  /** The trigger of the last round. */
  #seen: string | undefined
  /** A comparison has been put off until then. Further changes do not put it off again. */
  #dueAt: number | undefined
  #isRemembered = false
  #logged: string | undefined

  get isMixed(): boolean {
    return this.#listedOthers.length > 0
  }

  get warning(): HealthCause | undefined {
    const others = this.#listedOthers.map(({ address }) => address)
    if (others.length === 0 && !this.context.store.isInDoubt) return undefined
    const why =
      others.length > 0
        ? `the members at ${named(others)} use another store`
        : 'not all voters have confirmed that they use this store'
    return { ...warningCause('store-conflict', `${why}, so a crash may need an operator`), next: ONE_STORE }
  }

  async answer(nonce: string, { incarnation }: PeerDescription): Promise<StoreAnswer> {
    const { store, signal } = this.context
    const isSeen = await store.nonces.has(nonce, signal).catch(ignoreOutage)
    if (isSeen === undefined) return 'unknown'
    this.#note(incarnation, isSeen ? 'same' : 'other')
    this.#publish()
    if (!isSeen) return 'other'
    return store.isInDoubt || this.isMixed ? 'mixed' : 'same'
  }

  /** An ensemble that was restored from a copy has the id of a successor, and must not end the one that serves. */
  async isRestoredElsewhere(at: string, list: DynamicConfig): Promise<boolean> {
    const { host, options, store, signal } = this.context
    if (this.#restoredElsewhere === bootstrapIdOf(list)) return true
    if (!host.core.status.serving || store.isInDoubt || this.isMixed) return false
    const compare = (limit: AbortSignal) => compareStores(this.context, [at], limit).catch(ignoreOutage)
    if (!(await within(options.clock, SUCCESSOR_COMPARE_MS, signal, compare))?.includes('other')) return false
    this.#restoredElsewhere = bootstrapIdOf(list)
    host.logger.warn('a second fleet runs on a copy of the store; stop it, or give it its own secret', { at })
    return true
  }

  protected override get trigger(): string {
    const { host, store, self } = this.context
    const { serving, appliedList } = host.core.status
    const voters = votersWithStore(appliedList).map(({ id }) => id)
    if (voters.includes(self.id!) || store.isInDoubt) return `${serving} ${voters} ${this.isMixed}`
    return String(serving || this.#hasServed)
  }

  protected override async run(signal: AbortSignal): Promise<number> {
    const { host, options, store, self } = this.context
    const { serving, role, appliedList } = host.core.status
    const pauseMs = () => (this.warning ? MIXED_COMPARE_MS : COMPARE_MS) * Math.max(1, appliedList.members.length - 1)
    const hasChanged = this.#seen !== this.trigger
    this.#seen = this.trigger
    if (!serving || this.context.signal.aborted) return pauseMs()
    if (hasChanged && this.#hasServed) this.#dueAt ??= options.clock.now() + AFTER_CHANGE_MS
    const waitMs = (this.#dueAt ?? 0) - options.clock.now()
    if (waitMs > 0 && this.warning === undefined) return waitMs
    this.#dueAt = undefined
    // A standby has just compared its store when it opened.
    const isDue = role === 'following' || (role !== 'leading' && this.#hasServed)
    this.#hasServed = true
    if (!this.#isRemembered && !store.isInDoubt && !self.volatile) {
      await rememberStore(options)
      this.#isRemembered = true
    }
    if (isDue || this.warning !== undefined) await this.#compare(signal)
    this.#publish()
    return pauseMs()
  }

  async #compare(signal: AbortSignal): Promise<void> {
    const { host, store, self } = this.context
    const { role, appliedList } = host.core.status
    const voters = votersWithStore(appliedList).filter(({ id }) => id !== self.id)
    const asked = [...new Set([...voters, ...this.#listedOthers])]
    // The store of another fleet is left alone. It decides nothing for this one.
    if ((await store.relationTo(await store.read(signal), appliedList, signal)) === 'foreign') return
    const results = await compareStores(
      this.context,
      asked.map(({ address }) => address),
      signal,
    )
    for (const [index, { incarnation }] of asked.entries()) this.#note(incarnation!, results[index]!)
    const isInDoubt = isInDoubtAfter(results.slice(0, voters.length), store.isInDoubt, role === 'leading')
    store.doubt = isInDoubt ? (store.doubt ?? 'mismatch') : undefined
  }

  get #listedOthers(): readonly Member[] {
    if (this.#others.size === 0) return []
    return this.context.host.core.status.appliedList.members.filter(each => this.#others.has(each.incarnation!))
  }

  #note(incarnation: string, result: Comparison): void {
    if (isSame(result) || result === 'other') this.#others.delete(incarnation)
    if (result === 'other' || result === 'mixed') this.context.store.doubt &&= 'mismatch'
    if (result === 'other') this.#others.add(incarnation)
    if (this.#others.size > MAX_PEER_ID) this.#others.delete([...this.#others][0]!)
  }

  #publish(): void {
    const [{ warning }, { host }] = [this, this.context]
    if (warning?.message === this.#logged) return
    this.#logged = warning?.message
    if (warning !== undefined) return this.warn(warning)
    host.logger.info('all voters use the store of this member')
    host.publish()
  }
}

/** The rounds of the tasks report a store that fails. Any other error is thrown again. */
function ignoreOutage(error: unknown): undefined {
  return void waitingCause(error)
}
