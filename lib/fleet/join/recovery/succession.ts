/**
 * Ends an ensemble that a recovery has replaced. Links between the two are refused, because their bootstrap ids differ.
 * - An old member moves to the new ensemble only if that lists it, and has kept everything in its log.
 * - Any other old member fails. Its next start sets its data aside.
 */

import { type JoinResponse, type MemberState, refused } from '../../../host/contracts/join-messages.ts'
import { votersOf } from '../../../model/members/ensemble-config.ts'
import { bootstrapIdOf, recoveriesOf, succeeds, zxidIn } from '../../../model/members/lineage.ts'
import type { DynamicConfig } from '../../../model/members/member-list.ts'
import { RateLimit } from '../../../model/rate-limit.ts'
import { isAtMost, sameZxid } from '../../../model/zxid.ts'
import type { MemberContext } from '../context.ts'
import { entryOf } from '../entries.ts'
import type { Found } from '../peer-query.ts'
import { isUnused } from './own-copy.ts'

const WARN_EVERY_MS = 60_000

export class Succession {
  readonly #context: MemberContext
  readonly #warnings = new RateLimit(WARN_EVERY_MS)

  constructor(context: MemberContext) {
    this.#context = context
  }

  /** The list that names this member's ensemble. */
  get list(): DynamicConfig {
    const { links, core } = this.#context.host
    return links.known.committed ?? core.status.list
  }

  /** Whether `list` begins an ensemble from this member's copy, as that is now. */
  isFirstVoterOf(list: DynamicConfig): boolean {
    const { host, self } = this.#context
    const [recoveryId] = recoveriesOf(list)
    const isKept = recoveryId !== undefined && sameZxid(zxidIn(recoveryId), host.core.status.logged)
    return isKept && entryOf(list, self)?.role === 'participant'
  }

  /** Acts on the members that a query has found: follows a successor, and tells the ensembles that are replaced. */
  async review(members: readonly Found<MemberState>[]): Promise<void> {
    const { store } = this.#context.host
    for (const { at, list } of members)
      if (succeeds(list, this.list) && !(await store?.isRestoredElsewhere(at, list))) await this.supersede(list)
    await Promise.all(members.filter(({ list }) => succeeds(this.list, list)).map(({ at }) => this.tell(at)))
  }

  async tell(at: string): Promise<void> {
    const { host, sendRequest, signal } = this.#context
    const answer = await sendRequest(at, { kind: 'supersede', list: this.list }, signal)
    if (answer.kind === 'recovered' || signal.aborted || this.#warnings.admit(this.#context.options.clock.now()) === 0)
      return
    host.logger.warn('a member from before the recovery runs. Stop it, unless it stops by itself', { at })
  }

  /** Answers the request `supersede`. */
  async supersede(list: DynamicConfig, ifUnused = false): Promise<JoinResponse> {
    const { host, self, signal } = this.#context
    if (signal.aborted) return refused('it is stopping')
    if (bootstrapIdOf(list) === bootstrapIdOf(this.list)) return { kind: 'recovered' }
    if (!succeeds(list, this.list)) return refused('it belongs to another ensemble of the same name')
    if (host.store !== undefined && this.isFirstVoterOf(list)) return refused('it has yet to read the backup')
    const { role, logged, applied, repairing } = host.core.status
    const unused = isUnused(host.core.replica) && !repairing
    // Only the leader's log has every write, and only its tree shows whether an entry is one.
    if (ifUnused && !(unused && role === 'leading' && host.isServing() && sameZxid(logged, applied)))
      return refused('it does not lead, or has taken a write')
    // In the epochs of the successor, a zxid of this log could name another txn.
    const isKept =
      (unused && logged.epoch < list.version.epoch - 1) ||
      (!repairing &&
        recoveriesOf(list)
          .slice(0, 1)
          .some(id => isAtMost(logged, zxidIn(id))))
    if (!isKept || entryOf(list, self) === undefined) return this.#fail()
    host.logger.warn('a recovery or a restored backup has replaced the ensemble; this member follows the new one')
    host.links.known.adoptFromPeer(list)
    // At once, so that the old ensemble commits nothing more with this member.
    host.push({ kind: 'recovered', list })
    await this.#save()
    return { kind: 'recovered' }
  }

  /** Makes this member the voter of `list`. The metadata file decides that, and `complete` follows it after a crash. */
  async found(list: DynamicConfig): Promise<void> {
    this.#context.host.links.known.adoptFromPeer(list)
    await this.#save()
    this.complete()
  }

  /** Logs the first list of a recovered ensemble, if this member is its voter and has not led it yet. */
  complete(): void {
    const { host, self } = this.#context
    const [list, { logged, epoch }] = [this.list, host.core.status]
    const voters = votersOf(list)
    const isOpen = isAtMost(logged, list.version) && epoch < list.version.epoch
    if (isOpen && recoveriesOf(list).length > 0 && voters.size === 1 && voters.has(self.id!))
      host.push({ kind: 'recovered', list })
  }

  #save(): Promise<void> {
    const { known } = this.#context.host.links
    known.save([])
    return known.saved()
  }

  #fail(): JoinResponse {
    const message =
      'the ensemble was recovered without this member, whose data may have writes that the recovery has lost. ' +
      'Start it again: it moves its data to before-recovery-member/, and joins with a new id'
    this.#context.host.failAsLeftOut('ENSEMBLE_MISMATCH', message)
    return refused(message)
  }
}
