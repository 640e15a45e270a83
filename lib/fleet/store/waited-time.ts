/**
 * For how long the ensemble of a record has had no leader that can serve. The object `waited` keeps that time, so the
 * next process goes on with the wait. docs/internals/format.md has the format.
 * - The time holds for one generation of the record and one backup.
 * - It is a lower bound, measured by monotonic clocks. A peer takes the larger of its own time and the stored one, so
 *   peers that wait together never add theirs up.
 * - An object that is lost, damaged or out of reach only makes the wait longer.
 */
import { hasCode } from '../../model/errors.ts'
import { bootstrapIdOf } from '../../model/members/lineage.ts'
import { hasShape, isText, parseAs } from '../../model/members/member-list.ts'
import type { Clock } from '../../platform/clock.ts'
import type { Logger } from '../../platform/logger.ts'
import { pause } from '../../platform/waits.ts'
import { DamagedObjectError } from '../../store/encrypted-store.ts'
import type { FleetStore } from './fleet-store.ts'
import type { FleetRecord } from './record.ts'

const WAITED = 'waited'
/** Some buckets take one write a second for each key. */
const SAVE_EVERY_MS = 1200
const CARRY_ATTEMPTS = 3

type Store = Pick<FleetStore, 'objects' | 'read' | 'carriedWait'>

interface Waited {
  readonly record: string
  readonly backup: string
  readonly survivors: readonly string[]
  /** Negative while a leader's lease may last. */
  readonly ms: number
}

interface StoredWait {
  readonly waited?: Waited | undefined
  readonly version?: string
}

export interface WaitSubject {
  readonly record: FleetRecord
  /** The zxid of the latest backup. */
  readonly backup: string
  readonly survivors: ReadonlySet<string>
  /** No leader serves later than this many ms from now. */
  readonly leaseMs: number
}

interface Count extends Pick<Waited, 'record' | 'backup'> {
  survivors: readonly string[]
  /** On this peer's clock. */
  leaderlessFrom: number
  wasStored?: boolean
}

export class WaitedTime {
  readonly #store: Store
  readonly #clock: Clock
  readonly #logger: Logger
  #count: Count | undefined

  constructor(store: Store, clock: Clock, logger: Logger) {
    this.#store = store
    this.#clock = clock
    this.#logger = logger
  }

  /** Resolves with the ms so far. They are saved until another subject, `discard` or the signal ends the count. */
  async count(subject: WaitSubject, signal: AbortSignal): Promise<number> {
    const state = { record: keyOf(subject.record), backup: subject.backup }
    const known = isAbout(this.#count, state) ? this.#count : undefined
    const count: Count = known ?? { ...state, survivors: [], leaderlessFrom: Number.POSITIVE_INFINITY }
    count.survivors = [...subject.survivors]
    count.leaderlessFrom = Math.min(count.leaderlessFrom, this.#clock.now() + subject.leaseMs)
    this.#count = count
    if (known === undefined) {
      await this.#adopt(count, signal).catch(this.#failed)
      void this.#keepSaving(count, signal)
    }
    return this.#clock.now() - count.leaderlessFrom
  }

  /** Ends the wait, also for later processes. */
  discard(signal: AbortSignal): void {
    if (this.#count ?? this.#store.carriedWait) this.#store.objects.delete(WAITED, signal).catch(this.#failed)
    this.#count = this.#store.carriedWait = undefined
  }

  /** A voter of `record` may run. A count for an earlier record ends only here: a survivor may have carried it over. */
  discardFor(record: FleetRecord, signal: AbortSignal): void {
    if (this.#count?.record !== keyOf(record)) this.#count = undefined
    this.discard(signal)
  }

  /** An attempt to join may take longer than the process lives, so the time is saved apart from the attempts. */
  async #keepSaving(count: Count, signal: AbortSignal): Promise<void> {
    for (;;) {
      await pause(this.#clock, SAVE_EVERY_MS, signal)
      if (signal.aborted || this.#count !== count) return
      await this.#save(count, signal).catch(this.#failed)
    }
  }

  async #save(count: Count, signal: AbortSignal): Promise<void> {
    const { waited, storedMs, version } = await this.#adopt(count, signal)
    const { leaderlessFrom, wasStored, ...subject } = count
    // Another peer has discarded it, or counts for a newer record.
    const isOver = version === undefined ? wasStored : await this.#isOutdated(count, waited, signal)
    if (this.#count === count && isOver) this.#count = undefined
    // A peer without data counts only while no survivor answers, as during its restart.
    if (count.survivors.length === 0 && isAbout(waited, count)) subject.survivors = waited!.survivors
    const ms = Math.floor(this.#clock.now() - leaderlessFrom)
    // Another peer may just have saved its time.
    if (this.#count === count && ms - storedMs >= SAVE_EVERY_MS)
      await write(this.#store, { ...subject, ms }, version, signal)
  }

  async #isOutdated(count: Count, waited: Waited | undefined, signal: AbortSignal): Promise<boolean> {
    if (waited?.record === count.record) return false
    const { record } = await this.#store.read(signal)
    return record === undefined || keyOf(record) !== count.record
  }

  async #adopt(count: Count, signal: AbortSignal): Promise<StoredWait & { readonly storedMs: number }> {
    const stored = await read(this.#store, signal)
    const [{ waited, version }, { carriedWait }] = [stored, this.#store]
    const storedMs = isAbout(waited, count) ? waited!.ms : Number.NEGATIVE_INFINITY
    // A member that has restarted needs some seconds to find that its quorum is still lost. They count too.
    const knownAt = carriedWait !== undefined && carriedWait.version === version ? carriedWait.at : this.#clock.now()
    count.leaderlessFrom = Math.min(count.leaderlessFrom, knownAt - storedMs)
    count.wasStored ||= isAbout(waited, count)
    return { ...stored, storedMs }
  }

  readonly #failed = (error: unknown): void => this.#logger.debug('the store does not keep the time waited', { error })
}

/**
 * Registers the new process of a member with a disk. If that member was among survivors that could elect no leader,
 * its restart changes nothing, so the time waited also holds for the next generation.
 * @param register replaces `record`, or resolves with undefined
 */
export async function keepingWaitedTime(
  store: Store,
  clock: Clock,
  record: FleetRecord,
  incarnation: string,
  signal: AbortSignal,
  register: () => Promise<FleetRecord | undefined>,
): Promise<FleetRecord | undefined> {
  const { waited } = (await read(store, signal).catch(unlessFailed)) ?? {}
  const written = await register()
  if (written === undefined || waited?.record !== keyOf(record) || !waited.survivors.includes(incarnation))
    return written
  const carried = { ...waited, record: keyOf(written) }
  // Another peer may save its time at the same moment.
  for (let attempt = 0; attempt < CARRY_ATTEMPTS; attempt++) {
    const version = await read(store, signal)
      .then(old => write(store, carried, old.version, signal))
      .catch(unlessFailed)
    if (version === undefined) continue
    store.carriedWait = { version, at: clock.now() }
    break
  }
  return written
}

/** A member opens without the time waited. */
function unlessFailed(error: unknown): undefined {
  if (!hasCode(error, 'STORE_FAILED')) throw error
}

function keyOf({ list, generation }: FleetRecord): string {
  return `${generation} ${bootstrapIdOf(list)}`
}

function isAbout(one: Waited | Count | undefined, { record, backup }: Pick<Waited, 'record' | 'backup'>): boolean {
  return one?.record === record && one.backup === backup
}

async function read({ objects }: Store, signal: AbortSignal): Promise<StoredWait> {
  try {
    const object = await objects.read(WAITED, signal)
    return object ? { waited: parseAs(isWaited, new TextDecoder().decode(object.data)), version: object.version } : {}
  } catch (error) {
    if (error instanceof DamagedObjectError) return { version: error.version }
    if (!hasCode(error, 'STORE_SECRET_WRONG')) throw error
    // This peer has read the record, so the object is from before a new secret.
    await objects.delete(WAITED, signal)
    return {}
  }
}

function write({ objects }: Store, waited: Waited, version: string | undefined, signal: AbortSignal) {
  return objects.write(WAITED, new TextEncoder().encode(JSON.stringify(waited)), version, signal)
}

function isWaited(value: unknown): value is Waited {
  return hasShape(value, { record: isText, backup: isText, survivors: Array.isArray, ms: Number.isSafeInteger }, {})
}
