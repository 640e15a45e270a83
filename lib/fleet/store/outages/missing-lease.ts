/**
 * Finds out whether the store keeps a fleet with a lease from serving, so that each member names it.
 * Only a leader tries to get the lease, and a store may refuse nothing but its write. So the others ask the voters.
 */
import { spacingMs } from '../../../host/links/dial-targets.ts'
import type { HealthCause } from '../../../model/health-causes.ts'
import { within } from '../../../platform/waits.ts'
import { leaseCause } from '../../join/missing-quorum.ts'
import { voterAddresses } from '../../join/peer-query.ts'
import type { RecordKeeper } from '../record-keeper.ts'
import { type StoreContext, StoreTask } from '../store-task.ts'

/** Most elections are over by then. */
const FIRST_MS = 500
const EVERY_MS = 1000
/** A report stands through a few rounds in which a busy voter does not answer. */
const KEPT_MS = 5000

export class MissingLease extends StoreTask {
  readonly #record: Pick<RecordKeeper, 'whyNoLease'>
  #told: HealthCause | undefined
  #toldAt = 0
  #askAt: number | undefined
  #logged: HealthCause['code'] | undefined

  constructor(context: StoreContext, record: Pick<RecordKeeper, 'whyNoLease'>) {
    super(context)
    this.#record = record
  }

  /** What this member has seen as a leader. It passes on no report of another, which could then go round for ever. */
  get own(): HealthCause | undefined {
    return this.#isNeeded ? this.#record.whyNoLease : undefined
  }

  get cause(): HealthCause | undefined {
    return this.own ?? (this.#isNeeded ? this.#told : undefined)
  }

  get #isNeeded(): boolean {
    return this.context.store.leaseMs !== undefined && this.context.host.core.status.phase !== 'broadcast'
  }

  protected override get trigger(): string {
    return `${this.#isNeeded}`
  }

  protected override async run(signal: AbortSignal): Promise<number> {
    const { host, options, self, sendRequest } = this.context
    if (!this.#isNeeded) {
      this.#told = this.#askAt = this.#logged = undefined
      return Number.POSITIVE_INFINITY
    }
    const [now, { list }] = [options.clock.now(), host.core.status]
    const spacing = spacingMs(list.members.length)
    this.#askAt ??= now + FIRST_MS + spacing
    if (now < this.#askAt) return this.#askAt - now
    const voters = voterAddresses(list).filter(at => at !== self.address)
    const answers = await within(options.clock, EVERY_MS, signal, limit =>
      Promise.all(voters.map(at => sendRequest(at, { kind: 'query' }, limit))),
    )
    const before = this.#told
    const members = answers.filter(answer => answer.kind === 'member')
    const told = leaseCause(members)
    if (told !== undefined) this.#toldAt = now
    const isOver = members.some(({ serving }) => serving) || now >= this.#toldAt + KEPT_MS + spacing
    this.#told = told ?? (isOver ? undefined : before)
    const { cause } = this
    if (cause !== undefined) host.monitors.elections.discount()
    if (cause !== undefined && cause.code !== this.#logged)
      host.logger.error(`not serving: ${cause.message}`, { health: cause.code, next: cause.next })
    if (cause?.code !== this.#logged || this.#told?.code !== before?.code) host.publish()
    this.#logged = cause?.code
    return EVERY_MS + spacing
  }
}
