/**
 * What a member without a leader does with the store. It follows the record to a new ensemble. If it has the best copy
 * and the other voters have ended, it recovers, as it would with an operator's token. If no member has a copy, it ends
 * the ensemble, so that its next process restores the backup.
 */
import { voterSetsOf } from '../../core/quorum/member-lists.js'
import { quorumInEach } from '../../core/quorum/quorum.js'
import { blockingCause, type HealthCause } from '../../model/health-causes.js'
import { recoveriesOf, succeeds, zxidIn } from '../../model/members/lineage.js'
import type { DynamicConfig } from '../../model/members/member-list.js'
import { STORE_RETRY_MS, SURVIVOR_WAIT_MS } from '../../model/timing.js'
import { compareZxid, formatZxid, isAfter, sameZxid } from '../../model/zxid.js'
import { defined } from '../../platform/option-checks.js'
import { entryOf } from '../join/entries.js'
import { named } from '../join/initial-voters.js'
import type { MemberState } from '../join/messages.js'
import type { Assessment, Survivor as Copy } from '../join/recovery/assessment.js'
import type { Recovery } from '../join/recovery/recovery.js'
import { waitLog } from '../join/wait-log.js'
import { spacingMs } from '../links/dial-targets.js'
import { EndedVoters, type Proofs } from './ended-voters.js'
import type { Found } from './fleet-store.js'
import { type FleetRecord, relationOf, UNRECORDED_EPOCHS } from './record.js'
import { type StoreContext, StoreTask } from './store-task.js'

export class Survivor extends StoreTask {
  /** Why this member, which has the best copy, does not recover yet. */
  waits: HealthCause | undefined
  readonly #recovery: Recovery
  readonly #ended: EndedVoters
  readonly #log: (cause: HealthCause) => void
  #leaderlessSince: number | undefined

  constructor(context: StoreContext, recovery: Recovery) {
    super(context)
    this.#recovery = recovery
    this.#ended = new EndedVoters(context)
    this.#log = waitLog(context.options.clock, context.host.logger, 'waiting to recover')
  }

  /** Acts on a record that has replaced or ended this member's ensemble. */
  follow({ list }: FleetRecord): Promise<unknown> | undefined {
    const { host, self } = this.context
    const { succession } = this.#recovery
    if (!succeeds(list, succession.list)) return void host.fail('ENSEMBLE_MISMATCH', WENT_ON)
    const isFirstVoter = entryOf(list, self)?.role === 'participant' && this.#hasKept(list)
    return isFirstVoter ? this.#recovery.found(list) : succession.supersede(list)
  }

  #hasKept(list: DynamicConfig): boolean {
    return sameZxid(zxidIn(recoveriesOf(list)[0]!), this.context.host.core.status.logged)
  }

  protected override get trigger(): string {
    return String(this.context.host.core.status.role === 'looking')
  }

  protected override async run(signal: AbortSignal): Promise<number> {
    const { host, options, store } = this.context
    const now = options.clock.now()
    if (host.core.status.role !== 'looking' || this.context.signal.aborted) {
      this.#leaderlessSince = undefined
      this.#report(undefined)
      return Number.POSITIVE_INFINITY
    }
    const pauseMs = SURVIVOR_WAIT_MS + spacingMs(this.#recovery.succession.list.members.length)
    this.#leaderlessSince ??= now
    if (now < this.#leaderlessSince + pauseMs) return this.#leaderlessSince + pauseMs - now
    const found = await store.read(signal)
    const { record } = found
    const relation = record && relationOf(record.list, this.#recovery.succession.list)
    if (relation === 'successor') await this.follow(record!)
    const isDone = relation !== 'own' || record!.retired || (await this.#consider(found, record!, signal))
    return isDone ? pauseMs : STORE_RETRY_MS
  }

  /** Resolves with false if another write came first. */
  async #consider(found: Found, record: FleetRecord, signal: AbortSignal): Promise<boolean> {
    const { host, store, self } = this.context
    // The backup of an ensemble that has ended has all writes, so a member that stops has nothing to save.
    if (record.end !== undefined && host.departure?.own !== undefined) return this.#report(undefined)
    // Asking about every member would take the time of a large fleet that only holds an election.
    // A member without a copy finds no loss, and a lease proves the end of a voter only by a wait.
    const mayBeLost = host.loss !== undefined || (store.leaseMs !== undefined && hasNoCopy(this.#recovery.report))
    if (!mayBeLost && !(await this.#ended.mayLackVoter(record, signal))) return this.#report(undefined)
    // The proofs come first. A survivor that had no leader before them could have elected one with a voter since.
    const proofs = await this.#ended.prove(record, signal)
    const others = await this.#recovery.query([])
    const assessment = this.#recovery.assess(others)
    const { logged } = host.core.status
    if (record.end !== undefined && isAfter((await store.intactBackup(signal))?.zxid ?? logged, logged))
      return this.#giveWay()
    if ([this.#recovery.report, ...others].every(hasNoCopy)) return this.#endWithoutCopy(found, record, proofs, signal)
    if (typeof assessment === 'string' || mayGoOn(assessment, record)) return this.#report(undefined)
    const { survivors } = assessment
    if (survivors[0]!.copy.incarnation !== self.incarnation) return this.#report(undefined)
    const present = new Set(survivors.map(({ copy }) => copy.incarnation))
    const running = this.#ended.running(record, proofs, present)
    const unproven = `the store has no proof that the voters at ${named(running)} have ended`
    if (running.length > 0) return this.#report(blockingCause('store-waits', unproven, assessment.loss.next))
    const wait = this.#ended.wait(record, proofs, present)
    if (wait !== undefined) return this.#report(wait)

    const backup = await store.intactBackup(signal)
    const list = this.#withProcesses(this.#recovery.listOf(assessment, record.epoch), record)
    const lossEpoch = record.end === undefined ? list.version.epoch : record.lossEpoch
    if (backup !== undefined && isAfter(backup.zxid, survivors[0]!.copy.zxid)) {
      // The survivors may still hold leases. Those of the other processes have ended.
      const processes = record.processes.filter(({ incarnation }) => present.has(incarnation))
      const ended = await store.write(found, { ...record, processes, end: { sessionMs: 0 }, lossEpoch }, signal)
      return ended !== undefined && this.#giveWay()
    }
    const next = { list, epoch: list.version.epoch, voters: [self.incarnation], tieBreak: undefined, end: undefined }
    const written = await store.write(found, { ...record, ...next, lossEpoch }, signal)
    if (written === undefined) return false
    const fields = { kept: formatZxid(survivors[0]!.copy.zxid), without: assessment.loss.missing.join() }
    host.logger.warn('the other voters have ended; recovering from this copy. Any later write is lost', fields)
    await this.follow(written)
    return this.#report(undefined)
  }

  /** The voters have ended between this member's admission and its first sync. A restart alone would keep its id. */
  async #endWithoutCopy(found: Found, record: FleetRecord, proofs: Proofs, signal: AbortSignal): Promise<boolean> {
    const { host, store, self } = this.context
    const present = new Set([self.incarnation])
    if (record.voters.includes(self.incarnation) || this.#ended.running(record, proofs, present).length > 0)
      return this.#report(undefined)
    const wait = this.#ended.wait(record, proofs, present)
    if (wait !== undefined) return this.#report(wait)
    const ended = { ...record, processes: [], end: { sessionMs: 0 }, lossEpoch: record.epoch + UNRECORDED_EPOCHS + 1 }
    if (record.end === undefined && (await store.write(found, ended, signal)) === undefined) return false
    host.fail('ENSEMBLE_MISMATCH', `the voters have ended before this member got the data. ${AGAIN}`)
    return true
  }

  /** A survivor that the best copy does not list would otherwise pass for a member without the store. */
  #withProcesses(list: DynamicConfig, record: FleetRecord): DynamicConfig {
    const known = [this.context.self, ...record.list.members]
    const members = list.members.map(entry => {
      const { process, volatile } = known.find(({ incarnation }) => incarnation === entry.incarnation) ?? {}
      return entry.process === undefined ? { ...entry, ...defined({ process, volatile }) } : entry
    })
    return { ...list, members }
  }

  #giveWay(): true {
    this.context.host.fail(
      'ENSEMBLE_MISMATCH',
      `the ensemble has ended, and its backup is newer than this copy. ${AGAIN}`,
    )
    return true
  }

  #report(cause: HealthCause | undefined): true {
    if (cause !== undefined) this.#log(cause)
    const hasChanged = cause?.message !== this.waits?.message
    this.waits = cause
    if (hasChanged) this.context.host.publish()
    return true
  }
}

const AGAIN = 'Start this instance again: it joins with a new id'
const WENT_ON = `the store says that the fleet has gone on without this member. ${AGAIN}`

function hasNoCopy({ copy }: Pick<MemberState, 'copy'>): boolean {
  return copy?.epoch === 0 && copy.role === 'looking'
}

/** Whether any survivor could still be elected by the others, or use its claim for a tie-break. */
function mayGoOn({ survivors }: Assessment, { tieBreak }: FleetRecord): boolean {
  const isNoBetter = ({ copy }: Copy, than: Copy) =>
    (copy.epoch - than.copy.epoch || compareZxid(copy.zxid, than.copy.zxid)) <= 0
  return survivors.some(candidate => {
    const list = candidate.copy.logged ?? candidate.list
    const backers = survivors.filter(each => isNoBetter(each, candidate)).map(({ id }) => id)
    const hasClaim = tieBreak?.winner === candidate.copy.incarnation && sameZxid(tieBreak.logged, list.version)
    return hasClaim || quorumInEach(voterSetsOf(list)).isQuorum(backers)
  })
}
