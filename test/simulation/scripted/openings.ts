/** The beginnings that many scripts share. Peer 3 of three leads, unless there are more peers. */

import { isAfter } from '../../../lib/model/zxid.ts'
import type { WorldOptions } from '../world/world.ts'
import { Script } from './script.ts'

type Options = Partial<WorldOptions>

/** A client of the leader, or of peer `at`, has made `count` writes. */
export function withWrites(count: number, { at, voters = 3, ...rest }: Options & { readonly at?: number } = {}) {
  const script = Script.begin(voters, rest)
  const writer = script.client(at ?? voters)
  script.writes(writer, count)
  return { script, writer }
}

/** Peer 1 is down and has missed the last writes. They end at `lastZxid` and were made before event `since`. */
export function late(missed: number, options: Options = {}) {
  const { script, writer } = withWrites(2, options)
  script.until('1 has the first writes', () => script.has(1, script.ledger.last))
  script.crash(1)
  script.writes(writer, missed)
  return { script, writer, lastZxid: script.lastOn(3), since: script.recording.event }
}

/** Peer 1 is down, and the other logs no longer reach back to its history. */
export function farBehind() {
  const { script, writer } = late(10, { checkpointEntries: 8, entriesKept: 0 })
  for (const id of [3, 2])
    script.until('its log begins behind what 1 has', () => isAfter(script.peer(id).disk.base, script.lastOn(1)))
  return { script, writer, since: script.recording.event }
}
