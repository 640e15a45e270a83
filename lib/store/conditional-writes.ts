/**
 * Finds out whether a store obeys the condition of a write. Some S3 servers ignore it, and two voters could then both
 * win. Any number of processes may check at once: the object `check` is never deleted, and its data never repeat.
 * After a failed call, the next check goes on at that step. From the first step, it would meet a rate limit again.
 */
import { randomBytes } from 'node:crypto'
import { hasCode, ZooKeeperError } from '../model/errors.js'
import type { Store } from './store.js'
import { type CallLimits, callStore } from './store-call.js'
import { HttpError } from './throttle.js'

const PRESENT = 'check'
const ABSENT = 'check-absent'
const NOT_IMPLEMENTED = 501

interface Progress {
  /** The first version of `check` that this process has seen. */
  old?: string | undefined
  step: number
}

const interrupted = new WeakMap<Store, Progress>()

/**
 * Takes six calls, and needs every permission that a member needs for objects.
 * Rejects with BAD_OPTIONS if the store is unfit, and with STORE_FAILED if it does not answer or refuses.
 */
export async function checkConditionalWrites(store: Store, limits: CallLimits): Promise<void> {
  const resumed = interrupted.get(store)
  const progress = resumed ?? { step: 0 }
  interrupted.delete(store)
  try {
    await runSteps(store, limits, progress)
  } catch (error) {
    const { cause } = error as Error
    if (cause instanceof HttpError && cause.status === NOT_IMPLEMENTED) throw unfit(cause.message)
    if (!hasCode(error, 'BAD_OPTIONS')) interrupted.set(store, progress)
    // The store may have lost its objects since the earlier steps.
    else if (resumed !== undefined) return checkConditionalWrites(store, limits)
    throw error
  }
}

async function runSteps(store: Store, limits: CallLimits, progress: Progress): Promise<void> {
  const read = async () =>
    (await callStore(`read "${PRESENT}"`, limits, signal => store.read(PRESENT, signal)))?.version
  const write = (name: string, expected: string | undefined) =>
    callStore(`write "${name}"`, limits, signal => store.write(name, randomBytes(16), expected, signal))
  const mustRefuse = async (name: string, expected: string | undefined, what: string) => {
    if ((await write(name, expected)) !== undefined) throw unfit(`it has accepted a write that ${what}`)
  }

  progress.old ??= (await read()) ?? (await write(PRESENT, undefined)) ?? (await read())
  const { old } = progress
  if (old === undefined) throw unfit('it has refused to create an object that does not exist')
  const steps = [
    async () => {
      // If this write is refused, another process has written. Either way the version is then an old one.
      if (((await write(PRESENT, old)) ?? (await read())) === old) throw unfit('a write has not changed the version')
    },
    () => mustRefuse(PRESENT, old, 'expects an old version'),
    () => mustRefuse(PRESENT, undefined, 'expects no object where there is one'),
    () => callStore(`delete "${ABSENT}"`, limits, signal => store.delete(ABSENT, signal)),
    () => mustRefuse(ABSENT, old, 'expects a version of a missing object'),
  ]
  for (; progress.step < steps.length; progress.step++) await steps[progress.step]!()
}

function unfit(why: string): ZooKeeperError {
  const advice = 'Use one with conditional writes. docs/reference/systems.md lists the S3 servers that have them'
  return new ZooKeeperError('BAD_OPTIONS', `the store has no compare-and-set: ${why}. ${advice}`)
}
