/**
 * Reads and writes kills.json: the seeds that kill each mutant, and the row that each violates.
 * A change of the core or of the world moves kills to other seeds, which the tests then search for. Only if that search
 * fails, write the file again with `npm run suite -- mutants --discover`.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import type { Depth } from '../../outcome.ts'

export interface Kill {
  /** The checkers that killed it are those of this depth. */
  readonly depth?: Depth
  /** The invariant that caught it first. */
  readonly row: string
  /** The first seeds that killed it, at most three. */
  readonly seeds: readonly number[]
  /** The number of events until the kill, in the first of these runs. */
  readonly events: number
  /** Every row that the search has seen violated, with the first seed that violated it. */
  readonly rows: Readonly<Record<string, number>>
}

const file = new URL('./kills.json', import.meta.url)

export function readKills(): ReadonlyMap<string, Kill> {
  return new Map(Object.entries(JSON.parse(readFileSync(file, 'utf8')) as Record<string, Kill>))
}

export function writeKills(kills: ReadonlyMap<string, Kill>): void {
  const lines = [...kills].map(([name, kill]) => `  ${JSON.stringify(name)}: ${JSON.stringify(kill)}`)
  writeFileSync(file, `{\n${lines.join(',\n')}\n}\n`)
}
