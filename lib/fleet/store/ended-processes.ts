/**
 * The leader asks the platform about each process that it does not hear, and acts on a proof of its end (S16).
 * - It closes the sessions that name that process. The session of a client that is no member names none.
 * - Autopilot removes its member, if that was in memory.
 * - Only a proof that needs no wait counts, and none while the members may have different stores.
 */
import { silentAfterMs } from '../../core/liveness/liveness.ts'
import { processOf } from '../../core/session/session-password.ts'
import { judgeEnd } from '../../host/process-end.ts'
import { END_CHECK_MS, STORE_RETRY_MS } from '../../model/timing.ts'
import { backOff } from '../../platform/waits.ts'
import { waitingCause } from './fleet-store.ts'
import { partsOf } from './record.ts'
import { type StoreContext, StoreTask } from './store-task.ts'

/** A process without sessions delays no lock, and its member may stay away for hours. */
const WITHOUT_SESSIONS_MS = 10_000
/** With many absent processes, the platform gets about 50 questions a second. */
const QUESTION_MS = 20

interface Absence {
  questions: number
  dueAt: number
  hasEnded: boolean
}

export class EndedProcesses extends StoreTask {
  readonly #hasOneStore: () => boolean
  /** By the name of the process. */
  #absent = new Map<string, Absence>()

  constructor(context: StoreContext, hasOneStore: () => boolean) {
    super(context)
    this.#hasOneStore = hasOneStore
  }

  hasEnded(process: string): boolean {
    return this.#absent.get(process)?.hasEnded === true
  }

  protected override get trigger(): string {
    const { core, links } = this.context.host
    const { role, serving, epoch, list } = core.status
    return role === 'leading' ? JSON.stringify([serving, epoch, list.version, links.all.length]) : ''
  }

  protected override async run(signal: AbortSignal): Promise<number> {
    const { host, options } = this.context
    const { role, serving, list } = host.core.status
    if (role !== 'leading' || !serving) {
      this.#absent.clear()
      return Number.POSITIVE_INFINITY
    }
    const owners = new Set([...host.core.replica.sessions.all()].flatMap(({ password }) => processOf(password) ?? []))
    const inMemory = list.members.flatMap(({ volatile, process }) => (volatile && process) || [])
    this.#noteAbsent([...owners, ...inMemory])
    const due = [...this.#absent].filter(([, { dueAt }]) => dueAt <= options.clock.now())
    await Promise.all(due.map(([process, absence]) => this.#check(process, absence, owners.has(process), signal)))
    const waits = Array.from(this.#absent.values(), ({ dueAt }) => Math.max(1, dueAt - options.clock.now()))
    // A link that falls silent causes no event.
    return Math.min(...waits, list.members.length > 1 ? END_CHECK_MS : Number.POSITIVE_INFINITY)
  }

  #noteAbsent(processes: readonly string[]): void {
    const { host, options, store } = this.context
    const now = options.clock.now()
    const liveness = host.core.liveness(now)
    const linked = new Set(host.links.all.map(({ peer }) => peer))
    // Only a proof has an effect, so the question need not wait until the member counts as silent.
    const askAfterMs = silentAfterMs(options.protocol) / 2
    const heard = host.core.status.list.members.filter(
      ({ id }) => linked.has(id) && (liveness.get(id)?.silentMs ?? 0) < askAfterMs,
    )
    const present = new Set([store.process, ...heard.map(({ process }) => process)])
    const listed = new Set(host.core.status.list.members.map(({ process }) => process))
    // A leader that has left may have a session without leases. A question about it would delay the next one's start.
    const hasLeft = (process: string) => !listed.has(process) && host.departure?.released.has(process)
    const absenceOf = (process: string) =>
      this.#absent.get(process) ?? { questions: 0, dueAt: now + (hasLeft(process) ? END_CHECK_MS : 0), hasEnded: false }
    this.#absent = new Map(processes.filter(each => !present.has(each)).map(each => [each, absenceOf(each)]))
  }

  async #check(process: string, absence: Absence, hasSessions: boolean, signal: AbortSignal): Promise<void> {
    const { host, options } = this.context
    if (!absence.hasEnded && (await this.#isProven(process, signal))) {
      absence.hasEnded = true
      if (hasSessions) host.logger.info('a process has ended, so its sessions end', { process: partsOf(process).id })
      host.publish()
    }
    if (absence.hasEnded && hasSessions) host.push({ kind: 'processEnded', processName: process })
    // The first pauses are short, because a kernel may close the sockets of a process before it frees its locks.
    const ms = backOff(absence.questions++, STORE_RETRY_MS, hasSessions ? END_CHECK_MS : WITHOUT_SESSIONS_MS)
    absence.dueAt = options.clock.now() + Math.max(ms, QUESTION_MS * this.#absent.size)
  }

  async #isProven(process: string, signal: AbortSignal): Promise<boolean> {
    const { store } = this.context
    const platform = await store.stateOf(partsOf(process).id, signal)
    if (judgeEnd({ address: 'silent', store: { platform } }) !== 'proof') return false
    // A test of the locks may have failed since this leader's last read. The locks of a host work without the store.
    if (store.testsLocks && !store.isFailing) await store.read(signal).catch(waitingCause)
    return !store.distrustsLocks && this.#hasOneStore()
  }
}
