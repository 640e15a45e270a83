/**
 * Finds out whether a member has lost the store while a voter has it. A leader then hands over, and a client that needs
 * the store moves to another member.
 * - Both sides run the same test, so an outage for all causes no election, whichever requests it affects.
 * - The member's own test must fail before and after each success of a voter. The end of an outage does not fit that.
 * - A member begins no test while its work with the store succeeds, unless its last test of the record has failed.
 */
import { ZooKeeperError } from '../../../model/errors.ts'
import type { Member } from '../../../model/members/ensemble-config.ts'
import { bootstrapIdOf } from '../../../model/members/lineage.ts'
import { backOff, within } from '../../../platform/waits.ts'
import type { BackupKeeper } from '../backup-keeper.ts'
import { votersWithStore } from '../comparison/same-store.ts'
import { relationOf } from '../record.ts'
import { type StoreContext, StoreTask } from '../store-task.ts'

/** A call that hangs causes no event, so the leader looks at this interval. */
const CHECK_MS = 1000
const TEST_EVERY_MS = 2500
/** The pause after a test that leads to nothing more. */
const REST_MS = 10_000
/** A voter has this long for its whole test. One call of the member's own test fails only after a longer time. */
const ANSWER_MS = 4000
/** In so many rounds in a row, a voter must have had the store. */
const ROUNDS_MIN = 2
const TELL_MS = 500
/** The time between two handovers of one member doubles up to this. */
const HANDOVER_EVERY_MS_MAX = 600_000

/** `other`: the store answers, and has no record of this ensemble. */
type TestResult = 'works' | 'fails' | 'other'

/** The tasks for which others depend on this member. */
interface Work {
  readonly record: Pick<StoreTask, 'failure'>
  readonly backups: Pick<BackupKeeper, 'failure' | 'readings'>
  readonly sessions: Pick<StoreTask, 'failure'>
  /** In an idle fleet, only its writes show that the store refuses writes. */
  readonly check: Pick<StoreTask, 'hasFailed'>
}

export class OutageCheck extends StoreTask {
  /** The last test could not read or write the record. */
  lacksRecord = false
  readonly #work: Work
  /** The voters that have had the store in each of the last `#rounds` rounds. */
  #able: readonly Member[] = []
  #rounds = 0
  #isAlone = false
  #testAt = 0
  #testing: Promise<TestResult> | undefined
  #handovers = 0
  #handOverAt = 0

  constructor(context: StoreContext, work: Work) {
    super(context)
    this.#work = work
  }

  /** Whether a client that this member has just refused would get its entry at another one. */
  isBetterElsewhere(): boolean {
    this.wake()
    return this.#isAlone
  }

  /** The answer to a member that has lost the store: whether this one could do its work. */
  async answer(bytes: number): Promise<boolean> {
    const { host, store } = this.context
    if (!host.core.status.serving || store.isInDoubt || host.departure?.own !== undefined) return false
    return (await this.#test(bytes)) === 'works'
  }

  /** Keeps this member from winning the election that follows. A leader begins it. */
  avoidLeading(): void {
    const { host, options } = this.context
    host.push({ kind: 'storeLost', forMs: TELL_MS + 2 * options.protocol.tickMs })
  }

  protected override get trigger(): string {
    const { role, serving } = this.context.host.core.status
    return `${role} ${serving} ${this.#voters.length > 0} ${this.#work.check.hasFailed}`
  }

  protected override async run(signal: AbortSignal): Promise<number> {
    const { host, options } = this.context
    const began = options.clock.now()
    const canAsk = host.core.status.serving && this.#voters.length > 0
    if (!canAsk || !this.#isFailing) {
      this.#forget()
      // Most failures end with their first retry.
      this.#testAt = began + 2 * CHECK_MS
      return canAsk && this.#leads ? CHECK_MS : Number.POSITIVE_INFINITY
    }
    if (began >= this.#testAt) this.#testAt = began + (await this.#compare(signal))
    return Math.max(0, Math.min(CHECK_MS, this.#testAt - options.clock.now()))
  }

  /** One round. Resolves with the ms from its start to the next one. */
  async #compare(signal: AbortSignal): Promise<number> {
    const bytes = this.context.store.backups.failedBytes
    if ((await this.#test(bytes)) !== 'fails' || this.context.signal.aborted) {
      this.#forget()
      return REST_MS
    }
    this.#isAlone = this.#rounds > 0
    if (this.#rounds >= ROUNDS_MIN && (await this.#handOver(signal))) {
      this.#forget()
      return TEST_EVERY_MS
    }
    this.#able = await this.#thoseWithStore(this.#rounds > 0 ? this.#able : this.#voters, bytes, signal)
    if (this.#able.length > 0) this.#rounds += 1
    else this.#forget()
    return this.#rounds > ROUNDS_MIN ? REST_MS : TEST_EVERY_MS
  }

  async #thoseWithStore(voters: readonly Member[], testBytes: number, signal: AbortSignal): Promise<Member[]> {
    const { host, options, sendRequest } = this.context
    const answers = await within(options.clock, ANSWER_MS, signal, limit =>
      Promise.all(
        voters.map(({ address }) => sendRequest(address, { kind: 'query', testStore: true, testBytes }, limit)),
      ),
    )
    const own = bootstrapIdOf(host.core.status.appliedList)
    return voters.filter(({ id }, index) => {
      const answer = answers[index]!
      return answer.kind === 'member' && answer.hasStore && answer.id === id && bootstrapIdOf(answer.list) === own
    })
  }

  /** Resolves with whether a handover has begun. */
  async #handOver(signal: AbortSignal): Promise<boolean> {
    const { host, options, sendRequest } = this.context
    const now = options.clock.now()
    const able = this.#able.map(({ id }) => id)
    const unable = this.#voters.filter(({ id }) => !able.includes(id))
    if (!this.#leads || now < this.#handOverAt || unable.length === this.#voters.length) return false
    if (now > this.#handOverAt + HANDOVER_EVERY_MS_MAX) this.#handovers = 0
    this.#handOverAt = now + backOff(this.#handovers++, REST_MS, HANDOVER_EVERY_MS_MAX)
    await within(options.clock, TELL_MS, signal, limit =>
      Promise.all(unable.map(({ address }) => sendRequest(address, { kind: 'query', avoidLeading: true }, limit))),
    )
    host.logger.warn('this leader cannot use the store, so it hands over to a voter that can', { voters: able })
    this.avoidLeading()
    return true
  }

  /** Members that ask at the same time share one test. */
  #test(bytes: number): Promise<TestResult> {
    this.#testing ??= this.#tryStore(bytes).finally(() => {
      this.#testing = undefined
    })
    return this.#testing
  }

  async #tryStore(bytes: number): Promise<TestResult> {
    const { host, store, signal } = this.context
    let hasRecord = false
    try {
      const { record } = await store.read(signal)
      const isOwn = record !== undefined && relationOf(record.list, host.core.status.appliedList) === 'own'
      if (isOwn) await store.testRecord(signal)
      hasRecord = true
      this.lacksRecord = false
      if (!isOwn) return 'other'
      await store.testAccess(bytes, signal)
      return 'works'
    } catch (error) {
      if (!(error instanceof ZooKeeperError)) throw error
      host.logger.debug('a test of the store has failed', { error })
      this.lacksRecord = !hasRecord
      // A member that was only asked for this test must learn of the end of the failure too.
      if (this.lacksRecord) this.wake()
      return 'fails'
    }
  }

  #forget(): void {
    this.#rounds = 0
    this.#isAlone = false
  }

  get #isFailing(): boolean {
    const { record, backups, sessions, check } = this.#work
    if (sessions.failure !== undefined || this.lacksRecord) return true
    if (this.context.host.core.status.role === 'following') return check.hasFailed
    // An upload that hangs fails only after a long time.
    const lagMsMax = backups.failure === undefined ? this.context.host.memberOptions.safe.storeBackupMs : 0
    return this.#leads && (record.failure !== undefined || (backups.readings?.ageMs ?? 0) > lagMsMax)
  }

  get #leads(): boolean {
    return this.context.host.core.status.role === 'leading'
  }

  get #voters(): readonly Member[] {
    const { host, self } = this.context
    return votersWithStore(host.core.status.appliedList).filter(({ id }) => id !== self.id)
  }
}
