/**
 * For how long the ensemble of a record has had no leader that can serve. The object `waited` keeps that time, so the
 * next process goes on with the wait. docs/internals/format.md has the format.
 * - The time holds for one generation of the record and one backup.
 * - It is a lower bound, measured by monotonic clocks. A peer takes the larger of its own time and the stored one, so
 *   peers that wait together never add theirs up.
 * - An object that is lost, damaged or out of reach only makes the wait longer.
 */
import { hasCode } from '../../model/errors.js'
import { bootstrapIdOf } from '../../model/members/lineage.js'
import { hasShape, isText, parseAs } from '../../model/members/member-list.js'
import type { Clock } from '../../platform/clock.js'
import type { Logger } from '../../platform/logger.js'
import { pause } from '../../platform/waits.js'
import { DamagedObjectError } from '../../store/encrypted-store.js'
import type { FleetStore } from './fleet-store.js'
import type { FleetRecord } from './record.js'

const WAITED = 'waited'
/** Some buckets take one write a second for each key. */
const SAVE_EVERY_MS = 1200

type Objects = Pick<FleetStore, 'objects'>

interface Waited {
  readonly record: string
  readonly backup: string
  readonly survivors: readonly string[]
  /** Negative while a leader's lease may last. */
  readonly ms: number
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
  readonly #store: Objects
  readonly #clock: Clock
  readonly #logger: Logger
  #count: Count | undefined

  constructor(store: Objects, clock: Clock, logger: Logger) {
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
    if (this.#count !== undefined) this.#store.objects.delete(WAITED, signal).catch(this.#failed)
    this.#count = undefined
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
    const { storedMs, version } = await this.#adopt(count, signal)
    const { leaderlessFrom, wasStored, ...subject } = count
    // Another peer has discarded it.
    if (this.#count === count && wasStored && version === undefined) this.#count = undefined
    const ms = Math.floor(this.#clock.now() - leaderlessFrom)
    // Another peer may just have saved its time.
    if (this.#count === count && ms - storedMs >= SAVE_EVERY_MS)
      await write(this.#store, { ...subject, ms }, version, signal)
  }

  async #adopt(count: Count, signal: AbortSignal): Promise<{ storedMs: number; version: string | undefined }> {
    const { waited, version } = await read(this.#store, signal)
    const storedMs = isAbout(waited, count) ? waited!.ms : Number.NEGATIVE_INFINITY
    count.leaderlessFrom = Math.min(count.leaderlessFrom, this.#clock.now() - storedMs)
    count.wasStored ||= isAbout(waited, count)
    return { storedMs, version }
  }

  readonly #failed = (error: unknown): void => this.#logger.debug('the store does not keep the time waited', { error })
}

/**
 * Registers the new process of a member with a disk. If that member was among survivors that could elect no leader,
 * its restart changes nothing, so the time waited also holds for the next generation.
 * @param register replaces `record`, or resolves with undefined
 */
export async function keepingWaitedTime(
  store: Objects,
  record: FleetRecord,
  incarnation: string,
  signal: AbortSignal,
  register: () => Promise<FleetRecord | undefined>,
): Promise<FleetRecord | undefined> {
  const { waited } = await read(store, signal)
  const written = await register()
  if (written !== undefined && waited?.record === keyOf(record) && waited.survivors.includes(incarnation))
    await write(store, { ...waited, record: keyOf(written) }, (await read(store, signal)).version, signal)
  return written
}

function keyOf({ list, generation }: FleetRecord): string {
  return `${generation} ${bootstrapIdOf(list)}`
}

function isAbout(one: Waited | Count | undefined, { record, backup }: Pick<Waited, 'record' | 'backup'>): boolean {
  return one?.record === record && one.backup === backup
}

async function read(
  { objects }: Objects,
  signal: AbortSignal,
): Promise<{ waited?: Waited | undefined; version?: string }> {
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

function write({ objects }: Objects, waited: Waited, version: string | undefined, signal: AbortSignal) {
  return objects.write(WAITED, new TextEncoder().encode(JSON.stringify(waited)), version, signal)
}

function isWaited(value: unknown): value is Waited {
  return hasShape(value, { record: isText, backup: isText, survivors: Array.isArray, ms: Number.isSafeInteger }, {})
}
