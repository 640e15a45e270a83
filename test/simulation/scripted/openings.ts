/** The beginnings that many scripts share. Peer 3 of three leads, unless there are more peers. */

import { isAfter } from '../../../lib/model/zxid.js'
import type { WorldOptions } from '../world/world.js'
import { Script } from './script.js'

type Options = Partial<WorldOptions>

/** A client of the leader, or of peer `at`, has made `count` writes. */
export function withWrites(count: number, { at, voters = 3, ...rest }: Options & { readonly at?: number } = {}) {
  const script = Script.begin(voters, rest)
  const teller = script.client(at ?? voters)
  script.writes(teller, count)
  return { script, teller }
}

/** Peer 1 is down and has missed the last writes. They end at `place` and were made before event `since`. */
export function late(missed: number, options: Options = {}) {
  const { script, teller } = withWrites(2, options)
  script.crash(1)
  script.writes(teller, missed)
  return { script, teller, place: script.lastOn(3), since: script.minutes.event }
}

/** Peer 1 is down, and the other logs no longer reach back to its history. */
export function farBehind() {
  const { script, teller } = late(10, { checkpointEntries: 8, entriesKept: 0 })
  for (const id of [3, 2])
    script.until('its log begins behind what 1 has', () => isAfter(script.peer(id).disk.base, script.lastOn(1)))
  return { script, teller, since: script.minutes.event }
}
