/**
 * Sorts znodes by path while they are read. One sort of a million paths would block the event loop for seconds.
 * Paths have no surrogates, so they compare as their bytes in UTF-8 do.
 */

/** So many are sorted at once. */
const RUN_LENGTH = 4096
const SAMPLES = 31

type Entry = readonly [path: string, value: unknown]

/** A quicksort that splits only the part that is read next. Each path occurs once. */
export function* inPathOrder<T extends Entry>(entries: readonly T[]): Generator<T, void, undefined> {
  const parts = [entries]
  for (let part = parts.pop(); part !== undefined; part = parts.pop()) {
    if (part.length <= RUN_LENGTH) yield* [...part].sort(([a], [b]) => (a < b ? -1 : 1))
    else parts.push(...halvesOf(part))
  }
}

function halvesOf<T extends Entry>(part: readonly T[]): [later: T[], earlier: T[]] {
  const samples = Array.from({ length: SAMPLES }, (_, n) => part[Math.floor((n * part.length) / SAMPLES)]![0])
  const middle = samples.sort()[SAMPLES >> 1]!
  const halves: [T[], T[]] = [[], []]
  for (const entry of part) halves[entry[0] < middle ? 1 : 0].push(entry)
  return halves
}
