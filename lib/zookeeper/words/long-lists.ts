/**
 * Estimates the length of a list of all ephemerals or watches before its text is built.
 * Such a list can exhaust the memory, and building it blocks all clients.
 */
import type { ServerLists } from '../../host/status/server-facts.js'

/** Limit of one answer, in characters. */
const LISTED_MAX = 16 * 1024 * 1024
/** A session's id, with indentation and the punctuation of JSON. */
const SESSION_LENGTH = 24

export const TOO_LONG = `The list would be longer than ${LISTED_MAX} characters`

type Groups = Iterable<readonly [string, Iterable<string>]>
/** By four-letter word. The AdminServer's command has the same name. */
const groupsOf: ReadonlyMap<string, (lists: ServerLists) => Groups> = new Map([
  ['dump', (lists: ServerLists): Groups => lists.ephemerals()],
  ['wchc', (lists: ServerLists): Groups => lists.watched()],
  ['wchp', (lists: ServerLists): Groups => lists.watched()],
])

/** @param max for tests */
export function isTooLong(word: string, lists: ServerLists, max: number = LISTED_MAX): boolean {
  const groups = groupsOf.get(word)?.(lists) ?? []
  let length = 0
  for (const [, paths] of groups) {
    length += SESSION_LENGTH
    for (const path of paths) {
      length += SESSION_LENGTH + path.length
      if (length > max) return true
    }
  }
  return length > max
}
