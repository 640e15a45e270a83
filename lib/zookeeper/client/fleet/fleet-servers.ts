/**
 * The members that a client of a store tries: those of the record, or of a later list that a member has sent.
 * - Each round reads the store, and waits for it only if it knows no member. A connected client reads nothing.
 * - A wrong secret is final only before the first session. Later, the secret file may be about to change.
 * - A live session stays with its fleet, also if another fleet has taken the store.
 */
import type { ClientRandom } from '../../../client/channel/retry.ts'
import { hasCode, reasonIn } from '../../../model/errors.ts'
import type { EnsembleConfig } from '../../../model/members/ensemble-config.ts'
import { bootstrapIdOf, originOf } from '../../../model/members/lineage.ts'
import type { DynamicConfig } from '../../../model/members/member-list.ts'
import { isAfter } from '../../../model/zxid.ts'
import { formatServer, type Server } from '../connect-string.ts'
import type { Servers } from '../server-list.ts'
import type { SessionLease } from '../session-lease.ts'
import type { Endpoint } from '../wire-dependencies.ts'

/** @param by the incarnation of the only member that may continue from its disk */
export type OnStopped = (list: DynamicConfig, by: string | undefined) => void

interface FleetServersDependencies {
  /** The list in the record. Rejects with CONNECTION_LOSS if no fleet runs, after `stopped` if it has stopped. */
  readList(stopped: OnStopped): Promise<DynamicConfig>
  /** Why the last list that was read may be out of date. */
  whyStale?(): string | undefined
  readonly random: ClientRandom
  readonly lease: Pick<SessionLease, 'isAlive'>
  /** The only address to try. */
  readonly member: string | undefined
  /** Aborts when the application begins to stop. */
  readonly stopping?: AbortSignal | undefined
  /** Counts until the store answers. */
  readonly lastList?: DynamicConfig | undefined
}

export class FleetServers implements Servers {
  slowestStepMs = 0
  readonly #deps: FleetServersDependencies
  #recorded: DynamicConfig | undefined
  #learned: EnsembleConfig | undefined
  #reading: Promise<void> | undefined
  /** Why the last read has given no list. */
  #storeError: unknown = 'the store has not answered yet'
  readonly #failures = new Map<string, string>()
  /** The addresses at which no process has listened since the application began to stop. */
  readonly #refusing = new Set<string>()
  #used: string | undefined
  #replaced: (() => void) | undefined
  #stopped: ((mayExpire: boolean) => void) | undefined
  #isClosing = (): boolean => false
  #connections = 0

  constructor(deps: FleetServersDependencies) {
    this.#deps = deps
    this.#recorded = deps.lastList
  }

  get bootstrapId(): string | undefined {
    return bootstrapIdOf(this.#recorded)
  }

  get size(): number {
    return Math.max(1, this.#addresses.length)
  }

  get failures(): string {
    const causes = [this.#deps.whyStale?.(), this.#storeError].filter(cause => cause !== undefined)
    const ofStore = new Set(causes.map(cause => reasonIn(cause)))
    const byReason = Map.groupBy(this.#failures.keys(), address => this.#failures.get(address))
    return [...ofStore, ...[...byReason].map(([why, addresses]) => `${addresses.join(', ')}: ${why}`)].join('; ')
  }

  /** Calls back when the store has a fleet with another history. Its zxids may be below those that the client saw. */
  onReplaced(callback: () => void): void {
    this.#replaced = callback
  }

  onEnsembleStopped(callback: (mayExpire: boolean) => void, isClosing: () => boolean): void {
    this.#stopped = callback
    this.#isClosing = isClosing
  }

  checkForStop(): void {
    if (this.#isClosing() || this.#deps.stopping?.aborted) this.#beginRead()
  }

  learn(list: EnsembleConfig): void {
    this.#learned = list
  }

  /** An answer of the store counts at once, so addresses of the past cost one attempt at most. */
  async *round(): AsyncGenerator<Endpoint> {
    this.#beginRead()
    if (this.#recorded === undefined) await this.#reading
    if (this.#used === undefined && hasCode(this.#storeError, 'STORE_SECRET_WRONG')) throw this.#storeError
    for (const tried = new Set<string>(); ;) {
      const known = this.#addresses
      for (const address of this.#failures.keys()) if (!known.includes(address)) this.#failures.delete(address)
      const left = known.filter(address => !tried.has(address))
      if (left.length === 0) return
      const others = left.length === 1 ? left : left.filter(address => address !== this.#used)
      const path = others[this.#deps.random.uint32() % others.length]!
      tried.add(path)
      this.#failures.getOrInsert(path, 'no answer yet')
      yield { path, isPeer: true }
    }
  }

  failed(server: Server, why: string): void {
    const address = formatServer(server)
    this.#failures.set(address, why)
    if (this.#deps.stopping?.aborted && why.includes('ECONNREFUSED')) this.#refusing.add(address)
    else this.#refusing.delete(address)
  }

  used(endpoint: Endpoint): void {
    this.#used = formatServer(endpoint)
    this.#failures.clear()
    this.#refusing.clear()
    this.#connections++
  }

  /** The later of both lists. The store lags behind the fleet, and a client that is cut off lags behind the store. */
  get #addresses(): readonly string[] {
    const [recorded, learned, { member }] = [this.#recorded, this.#learned, this.#deps]
    if (recorded === undefined) return []
    if (member !== undefined) return [member]
    const { members } = learned && isAfter(learned.version, recorded.version) ? learned : recorded
    return [...new Set(members.map(({ address }) => address))]
  }

  #beginRead(): void {
    this.#reading ??= this.#read().finally(() => {
      this.#reading = undefined
    })
  }

  /** Never rejects. */
  async #read(): Promise<void> {
    const connections = this.#connections
    const stopped: OnStopped = (list, by) => {
      // A fleet that has answered since the read began runs again.
      if (connections !== this.#connections || originOf(list) !== originOf(this.#recorded ?? list)) return
      const keepsSessions = by !== undefined && !list.members.some(each => each.incarnation === by && each.volatile)
      this.#stopped?.(!keepsSessions && this.#deps.stopping?.aborted === true)
    }
    try {
      this.#take(await this.#deps.readList(stopped))
      // A crashed fleet may return with its sessions, so calls that wait keep their chance.
      if (this.#addresses.every(address => this.#refusing.has(address))) this.#stopped?.(false)
    } catch (error) {
      this.#storeError = error
    }
  }

  #take(list: DynamicConfig): void {
    const isForeign = this.#used !== undefined && originOf(list) !== originOf(this.#recorded!)
    this.#storeError = isForeign && this.#deps.lease.isAlive ? 'another fleet has taken the store' : undefined
    if (this.#storeError !== undefined) return
    if (bootstrapIdOf(list) !== this.bootstrapId) this.#learned = undefined
    this.#recorded = list
    if (isForeign) this.#replaced?.()
  }
}
