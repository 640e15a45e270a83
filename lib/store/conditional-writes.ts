/**
 * Finds out whether a store obeys the condition of a write. Some S3 servers ignore it, and two voters could then both
 * win. Any number of processes may check at once: the object `check` is never deleted, and its data never repeat.
 */
import { randomBytes } from 'node:crypto'
import { ZooKeeperError } from '../model/errors.js'
import type { Store } from './store.js'
import { type CallLimits, callStore } from './store-call.js'

const PRESENT = 'check'
const ABSENT = 'check-absent'

/**
 * Takes six requests, and needs every permission that a member needs for objects.
 * Rejects with BAD_OPTIONS if the store is unfit, and with STORE_FAILED if it does not answer or refuses.
 */
export async function checkConditionalWrites(store: Store, limits: CallLimits): Promise<void> {
  const read = async () =>
    (await callStore(`read "${PRESENT}"`, limits, signal => store.read(PRESENT, signal)))?.version
  const write = (name: string, expected: string | undefined) =>
    callStore(`write "${name}"`, limits, signal => store.write(name, randomBytes(16), expected, signal))
  const mustRefuse = async (name: string, expected: string | undefined, what: string) => {
    if ((await write(name, expected)) !== undefined) throw unfit(`it has accepted a write that ${what}`)
  }

  const old = (await read()) ?? (await write(PRESENT, undefined)) ?? (await read())
  if (old === undefined) throw unfit('it has refused to create an object that does not exist')
  // If this write is refused, another process has written. Either way the version is then an old one.
  if (((await write(PRESENT, old)) ?? (await read())) === old) throw unfit('a write has not changed the version')
  await mustRefuse(PRESENT, old, 'expects an old version')
  await mustRefuse(PRESENT, undefined, 'expects no object where there is one')
  await callStore(`delete "${ABSENT}"`, limits, signal => store.delete(ABSENT, signal))
  await mustRefuse(ABSENT, old, 'expects a version of a missing object')
}

function unfit(why: string): ZooKeeperError {
  return new ZooKeeperError('BAD_OPTIONS', `the store has no compare-and-set: ${why}. Use one with conditional writes`)
}
