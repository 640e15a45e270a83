/**
 * What a member without a leader does with the store. It follows the record to a new ensemble. If it has the best copy
 * and the other voters have ended, it recovers, as it would with an operator's token. If no member has a copy, it ends
 * the ensemble, so that its next process restores the backup. So it does if the backup is newer than its copy, which
 * is known for certain only when the former leader is shut out (uploads/shut-out.ts).
 */

import { type JoinResponse, type MemberState, reasonOf, refused } from '../../host/contracts/join-messages.ts'
import { spacingMs } from '../../host/links/dial-targets.ts'
import { hasCode, reasonIn } from '../../model/errors.ts'
import { blockingCause, type HealthCause } from '../../model/health-causes.ts'
import { bootstrapIdOf, succeeds } from '../../model/members/lineage.ts'
import type { DynamicConfig } from '../../model/members/member-list.ts'
import { RECOVERY_QUERY_MS, STORE_RETRY_MS, SURVIVOR_WAIT_MS } from '../../model/timing.ts'
import { formatZxid, isAfter } from '../../model/zxid.ts'
import { defined } from '../../platform/option-checks.ts'
import { within } from '../../platform/waits.ts'
import type { Assessment } from '../join/recovery/assessment.ts'
import type { Recovery } from '../join/recovery/recovery.ts'
import { waitLog } from '../join/wait-log.ts'
import { EndedVoters, type Wait } from './ended-voters.ts'
import type { Found } from './fleet-store.ts'
import { withKept } from './losses.ts'
import { type FleetRecord, relationOf, whatIsLost } from './record.ts'
import { IF_STOPPED, offerOf, tokenOf } from './restoration-rules.ts'
import { mayRecover } from './store-permissions.ts'
import { type StoreContext, StoreTask } from './store-task.ts'
import { endedRecord, hasNoCopy, recoveredRecord, type SurvivorStep, survivorStep } from './survivor-rules.ts'
import { shutOutFormerLeader } from './uploads/shut-out.ts'

/** `overtaken`: another write of the record came first. */
type Outcome = Wait | 'overtaken' | undefined

export class Survivor extends StoreTask {
  /** Why the survivors do not recover yet. */
  waits: HealthCause | undefined
  readonly #recovery: Recovery
  readonly #ended: EndedVoters
  readonly #log: (cause: HealthCause) => void
  #leaderlessSince: number | undefined

  constructor(context: StoreContext, recovery: Recovery) {
    super(context)
    this.#recovery = recovery
    this.#ended = new EndedVoters({ ...context, logger: context.host.logger })
    recovery.inPlaceOfOffer = NOT_ASKED_YET
    recovery.preferBackup = (others, token) => this.#preferBackup(others, token)
    this.#log = waitLog(context.options.clock, context.host.logger, 'waiting to recover')
  }

  /** Acts on a record that has replaced or ended this member's ensemble. */
  follow({ list }: FleetRecord): Promise<unknown> | undefined {
    const { succession } = this.#recovery
    if (!succeeds(list, succession.list)) return void this.context.host.failAsLeftOut('ENSEMBLE_MISMATCH', WENT_ON)
    return succession.supersede(list)
  }

  /** Begins the ensemble of this record if this member is its voter, and follows it otherwise. */
  async #beginOrFollow(record: FleetRecord, signal: AbortSignal): Promise<unknown> {
    const { store, self, host } = this.context
    const { list } = record
    const { succession } = this.#recovery
    if (!succeeds(list, succession.list) || !succession.isFirstVoterOf(list)) return this.follow(record)
    if (record.end !== undefined) return this.#giveWay(BACKUP_IS_NEWER)
    const backup = await shutOutFormerLeader(store.backups, list, signal).catch(error => {
      // The first upload replaces a damaged index.
      if (!hasCode(error, 'STORE_DAMAGED')) throw error
    })
    if (!succession.isFirstVoterOf(list)) return this.follow(record)
    if (backup === undefined || !isAfter(backup.zxid, host.core.status.logged)) return this.#recovery.found(list)
    const found = await store.read(signal)
    if (bootstrapIdOf(found.record?.list) !== bootstrapIdOf(list)) return undefined
    const holders = new Set([self, ...list.members].flatMap(({ incarnation }) => incarnation ?? []))
    const ended = withKept(endedRecord(found.record!, holders), backup.zxid)
    return (await store.write(found, ended, signal)) && this.#giveWay(BACKUP_IS_NEWER)
  }

  protected override get trigger(): string {
    const { role, serving } = this.context.host.core.status
    return `${role === 'looking'} ${serving}`
  }

  protected override async run(signal: AbortSignal): Promise<number> {
    const { host, options } = this.context
    const now = options.clock.now()
    if (host.core.status.role !== 'looking' || this.context.signal.aborted) {
      this.#leaderlessSince = undefined
      this.#report(undefined)
      if (host.core.status.serving) this.#ended.reset(signal)
      this.#recovery.inPlaceOfOffer = NOT_ASKED_YET
      return Number.POSITIVE_INFINITY
    }
    const pauseMs = SURVIVOR_WAIT_MS + spacingMs(this.#recovery.succession.list.members.length)
    this.#leaderlessSince ??= now
    if (now < this.#leaderlessSince + pauseMs) return this.#leaderlessSince + pauseMs - now
    // A loss that is found during this round gets its answer in the next.
    const isLossKnown = this.context.fleetStatus.loss !== undefined
    let outcome: Outcome
    try {
      outcome = await this.#review(signal)
    } finally {
      const wait = outcome === 'overtaken' ? undefined : outcome
      if (isLossKnown) this.#recovery.inPlaceOfOffer = wait?.life && wait.cause
    }
    if (outcome === 'overtaken') return STORE_RETRY_MS
    this.#report(outcome?.cause)
    return pauseMs
  }

  async #review(signal: AbortSignal): Promise<Outcome> {
    const { store } = this.context
    const found = await store.read(signal)
    const { record } = found
    const relation = record && relationOf(record.list, this.#recovery.succession.list)
    if (relation === 'successor') await this.#beginOrFollow(record!, signal)
    return relation === 'own' && mayRecover(this.context.store.doubt, record!)
      ? this.#consider(found, record!, signal)
      : undefined
  }

  /** A token stands in for the proofs, so a newer backup wins here too (A20). The next round then gives way to it. */
  async #preferBackup(others: readonly MemberState[], token: string): Promise<JoinResponse | undefined> {
    const { options, store, signal } = this.context
    if (this.#namedBy(token, others) === undefined) return undefined
    const [found, backup] = await within(options.clock, RECOVERY_QUERY_MS, signal, limit =>
      Promise.all([store.read(limit), store.intactBackup(limit)]),
    ).catch(error => {
      this.#ignoreStore(error)
      return []
    })
    const [record, assessment] = [found?.record, this.#namedBy(token, others)]
    if (record === undefined || assessment === undefined || !mayRecover(this.context.store.doubt, record))
      return undefined
    const relation = relationOf(record.list, this.#recovery.succession.list)
    if (relation === 'successor' && this.#recovery.succession.isFirstVoterOf(record.list)) return this.#begin(record)
    if (relation !== 'own') return undefined
    const step = survivorStep({ record, backup: backup?.zxid, own: this.#recovery.report, others, assessment })
    if (step.kind === 'give-way') return { kind: 'recovered' }
    if (assessment.survivors[0]!.copy.incarnation !== this.context.self.incarnation) return undefined
    if (step.kind !== 'end') return this.#recoverByToken(found!, record, assessment)
    const ended = endedRecord(record, step.survivors, this.#recovery.listOf(assessment, record.epoch).version.epoch)
    const why = await store.write(found!, ended, signal).then(done => (done ? undefined : 'it has changed'), reasonIn)
    if (why === undefined) return { kind: 'recovered' }
    return refused(reasonOf(`the backup is newer than this copy, and the record was not written: ${why}. Try again`))
  }

  /** Undefined if the store fails. The member then recovers without it. */
  async #recoverByToken(found: Found, record: FleetRecord, assessment: Assessment): Promise<JoinResponse | undefined> {
    const { options, store, self, signal } = this.context
    const list = this.#withProcesses(this.#recovery.listOf(assessment, record.epoch), record)
    const written = await within(options.clock, RECOVERY_QUERY_MS, signal, limit =>
      store.write(found, recoveredRecord(record, list, self.incarnation), limit),
    ).catch(error => this.#ignoreStore(error))
    if (written === undefined) return refused('the record in the store has just changed, so a voter may run. Try again')
    if (written === 'ignored') return undefined
    this.#recovery.warnOfLoss(assessment)
    return this.#begin(written)
  }

  async #begin(record: FleetRecord): Promise<JoinResponse> {
    const { options, signal } = this.context
    const begun = await within(options.clock, RECOVERY_QUERY_MS, signal, limit =>
      this.#beginOrFollow(record, limit),
    ).catch(error => this.#ignoreStore(error))
    if (begun === 'ignored' && this.#recovery.succession.isFirstVoterOf(record.list))
      await this.#recovery.found(record.list)
    return { kind: 'recovered' }
  }

  /** A token is also the way out when the store is lost with the voters. */
  #ignoreStore(error: unknown): 'ignored' {
    const message = 'the store does not answer, so the recovery ignores its backup, which may be newer'
    this.context.host.logger.warn(message, { error })
    return 'ignored'
  }

  #namedBy(token: string, others: readonly MemberState[]): Assessment | undefined {
    const assessment = this.#recovery.assess(others)
    return typeof assessment !== 'string' && assessment.loss.token === token ? assessment : undefined
  }

  async #consider(found: Found, record: FleetRecord, signal: AbortSignal): Promise<Outcome> {
    const { host, store } = this.context
    // The backup of an ensemble that has ended has all writes, so a member that stops has nothing to save.
    if (record.end !== undefined && host.departure?.own !== undefined) return undefined
    // Asking about every member would take the time of a large fleet that only holds an election.
    // A member without a copy finds no loss, and the platform may be unable to tell that a voter has ended.
    const mayBeLost = this.context.fleetStatus.loss !== undefined || hasNoCopy(this.#recovery.report)
    if (!mayBeLost && !(await this.#ended.mayLackVoter(record, signal))) return undefined
    // The proofs come first. A survivor that had no leader before them could have elected one with a voter since.
    const proofs = await this.#ended.prove(record, signal)
    const others = await this.#recovery.query([])
    const [own, assessment] = [this.#recovery.report, this.#recovery.assess(others)]
    const backup = await store.intactBackup(signal)
    const step = survivorStep({ record, backup: backup?.zxid, own, others, assessment })
    if ('survivors' in step) {
      const offer = 'assessment' in step ? step.assessment.loss.next : offerToRestore(tokenOf(found, backup))
      const wait = await this.#ended.whyWait({ record, proofs, survivors: step.survivors, backup }, offer, signal)
      if (wait !== undefined) return wait
    }
    return (await this.#perform(step, found, record, signal)) ? undefined : 'overtaken'
  }

  /** Resolves with false if another write came first. */
  async #perform(step: SurvivorStep, found: Found, record: FleetRecord, signal: AbortSignal): Promise<boolean> {
    const { host, store, self } = this.context
    if (step.kind === 'none' || step.kind === 'defer') return true
    if (step.kind === 'give-way') return this.#giveWay(BACKUP_IS_NEWER)
    if (step.kind === 'end-without-copy') {
      const hasEnded = record.end ?? (await store.write(found, endedRecord(record, new Set()), signal))
      return hasEnded !== undefined && this.#giveWay('the voters have ended before this member got the data')
    }
    const { assessment, survivors } = step
    const list = this.#withProcesses(this.#recovery.listOf(assessment, record.epoch), record)
    if (step.kind === 'end') {
      const ended = await store.write(found, endedRecord(record, survivors, list.version.epoch), signal)
      return ended !== undefined && this.#giveWay(BACKUP_IS_NEWER)
    }
    const written = await store.write(found, recoveredRecord(record, list, self.incarnation), signal)
    if (written === undefined) return false
    const fields = { kept: formatZxid(assessment.survivors[0]!.copy.zxid), without: assessment.loss.missing.join() }
    host.logger.warn(`the other voters have ended; recovering from this copy. ${whatIsLost(record)}`, fields)
    await this.#beginOrFollow(written, signal)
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

  #giveWay(why: string): true {
    this.context.host.failAsLeftOut('ENSEMBLE_MISMATCH', `${why}. ${AGAIN}`)
    return true
  }

  #report(cause: HealthCause | undefined): void {
    if (cause !== undefined) this.#log(cause)
    const hasChanged = cause?.message !== this.waits?.message || cause?.next !== this.waits?.next
    this.waits = cause
    if (hasChanged) this.context.host.publish()
  }
}

/** Only a peer that is no member yet restores the backup (restoration.ts). */
function offerToRestore(token: string): string {
  const offer = offerOf(token, IF_STOPPED)
  return `${offer}. If that instance has a data directory, move that aside, and give it a new, empty one`
}

const NOT_ASKED_YET = blockingCause('store-waits', 'this member asks the store whether the other voters run', 'Wait')
const BACKUP_IS_NEWER = 'the ensemble has ended, and its backup is newer than this copy'
const AGAIN = 'Open the peer again, which start() does by itself: it joins with a new id'
const WENT_ON = `the store says that the fleet has gone on without this member. ${AGAIN}`
