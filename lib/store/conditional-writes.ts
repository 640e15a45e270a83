/**
 * Finds out whether a store obeys the condition of a write. Some S3 servers ignore it, and two voters could then both
 * win. Any number of processes may check at once: the object `check` is never deleted, and its data never repeat.
 * - Some servers check the condition and write in two steps. Only writes that race show that.
 * - After a failed call, the next check goes on at that step. From the first step, it would meet a rate limit again.
 * - If many processes use up the rate limit of `check`, each moves to a random object `check-N`.
 * - After other failures it alternates with `check-0`, so one broken object stops no start.
 */
import { randomBytes, randomInt } from 'node:crypto'
import { hasCode, reasonIn, ZooKeeperError } from '../model/errors.ts'
import type { Logger } from '../platform/logger.ts'
import { isLackOfRoom } from './room/lack-of-room.ts'
import type { Store } from './store.ts'
import { type CallLimits, callStore } from './store-call.ts'
import { HttpError } from './throttle.ts'

const SHARED = 'check'
const SPARE_OBJECTS = 32
const FAILURES_MAX = 3
const NOT_IMPLEMENTED = 501
/** So many writes race, in so many rounds. */
const RACERS = 4
const RACES = 3

interface CheckOptions extends CallLimits {
  readonly logger?: Pick<Logger, 'warn'>
  /** False for a directory, where the kernel decides a race. @default true */
  readonly races?: boolean
}

interface Progress {
  readonly object: string
  /** Its first version that this process has seen. */
  old?: string | undefined
  step: number
  failures?: number
  refusesDeletes?: boolean
}

const interrupted = new WeakMap<Store, Progress>()

/**
 * Takes six calls and 27 for the races, and tries every permission that a member needs for objects.
 * A failed delete is only logged.
 * Rejects with BAD_OPTIONS if the store is unfit, and with STORE_FAILED if it does not answer or refuses.
 */
export async function checkConditionalWrites(store: Store, limits: CheckOptions): Promise<void> {
  const progress = interrupted.get(store) ?? { object: SHARED, step: 0 }
  const isResumed = progress.old !== undefined
  interrupted.delete(store)
  try {
    await runSteps(store, limits, progress)
  } catch (error) {
    const { cause } = error as Error
    if (cause instanceof HttpError && cause.status === NOT_IMPLEMENTED) throw unfit(cause.message)
    if (hasCode(error, 'BAD_OPTIONS')) {
      // The store may have lost its objects since the earlier steps.
      if (isResumed) return checkConditionalWrites(store, limits)
      throw error
    }
    interrupted.set(store, afterFailure(progress, error as Error))
    throw error
  }
}

function afterFailure(progress: Progress, error: Error): Progress {
  const isShared = progress.object === SHARED
  if (error.cause instanceof HttpError && [429, 503].includes(error.cause.status))
    return isShared ? { object: `${SHARED}-${randomInt(SPARE_OBJECTS)}`, step: 0 } : progress
  const failures = (progress.failures ?? 0) + 1
  // A spare object would take room from the backups.
  if (failures < FAILURES_MAX || (isShared && isLackOfRoom(error))) return { ...progress, failures }
  return { object: isShared ? `${SHARED}-0` : SHARED, step: 0 }
}

async function runSteps(store: Store, limits: CheckOptions, progress: Progress): Promise<void> {
  const [present, absent] = [progress.object, `${progress.object}-absent`]
  const read = async () =>
    (await callStore(`read "${present}"`, limits, signal => store.read(present, signal)))?.version
  const remove = (name: string) => callStore(`delete "${name}"`, limits, signal => store.delete(name, signal))
  const write = (name: string, expected: string | undefined) =>
    callStore(`write "${name}"`, limits, signal => store.write(name, randomBytes(16), expected, signal))
  const mustRefuse = async (name: string, expected: string | undefined, what: string) => {
    if ((await write(name, expected)) !== undefined) throw unfit(`it has accepted a write that ${what}`)
  }
  /** Resolves with the winner's version. A winner's data are new, so no other write can have expected them. */
  const race = async (name: string, expected: string | undefined) => {
    const results = await Promise.allSettled(Array.from({ length: RACERS }, () => write(name, expected)))
    const answered = results.flatMap(each => (each.status === 'fulfilled' ? [each.value] : []))
    const winners = answered.filter(version => version !== undefined)
    if (winners.length > 1) throw unfit(`it has accepted ${winners.length} concurrent writes that exclude each other`)
    if (answered.length < 2) throw results.find(each => each.status === 'rejected')!.reason
    return winners[0]
  }
  /** On a name of its own, so that it can race creates too, and meets no rate limit of the other rounds. */
  const raceOnNew = async () => {
    const name = `${SHARED}-race-${randomBytes(8).toString('hex')}`
    try {
      const created = await race(name, undefined)
      if (created !== undefined) await race(name, created)
    } finally {
      // If it stays, it takes 16 bytes.
      await remove(name).catch(() => {})
    }
  }
  const raceOnPresent = async () => {
    for (let round = 0; round < RACES; round++) await race(present, await read())
  }
  const races = async () => {
    if (progress.refusesDeletes) return raceOnPresent()
    const results = await Promise.allSettled(Array.from({ length: RACES }, raceOnNew))
    const errors = results.flatMap(each => (each.status === 'rejected' ? [each.reason] : []))
    const error = errors.find(each => hasCode(each, 'BAD_OPTIONS')) ?? errors[0]
    if (error === undefined) return
    if (!isLackOfRoom(error)) throw error
    await raceOnPresent()
  }

  progress.old ??= (await read()) ?? (await write(present, undefined)) ?? (await read())
  const { old } = progress
  if (old === undefined) throw unfit('it has refused to create an object that does not exist')
  const steps = [
    async () => {
      // If this write is refused, another process has written. Either way the version is then an old one.
      if (((await write(present, old)) ?? (await read())) === old) throw unfit('a write has not changed the version')
    },
    () => mustRefuse(present, old, 'expects an old version'),
    () => mustRefuse(present, undefined, 'expects no object where there is one'),
    () =>
      remove(absent).catch(error => {
        if (!hasCode(error, 'STORE_FAILED')) throw error
        progress.refusesDeletes = true
        limits.logger?.warn(`${reasonIn(error)}. Until deletes work, old backups stay in the store`)
      }),
    () =>
      mustRefuse(absent, old, 'expects a version of a missing object').catch(error => {
        // A quota may refuse a new name before the store looks at the condition.
        if (!isLackOfRoom(error)) throw error
      }),
    ...(limits.races === false ? [] : [races]),
  ]
  for (; progress.step < steps.length; progress.step++) {
    await steps[progress.step]!()
    progress.failures = 0
  }
}

function unfit(why: string): ZooKeeperError {
  const advice = 'Use one with conditional writes. docs/reference/systems.md lists the S3 servers that have them'
  return new ZooKeeperError('BAD_OPTIONS', `the store has no compare-and-set: ${why}. ${advice}`)
}
