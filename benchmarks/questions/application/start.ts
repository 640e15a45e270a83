/**
 * Question: what does a lone peer on disk add to the start of Node.js, up to its first write?
 * The lone peer of the contestant `start` has a thread, as a member of `start()` does.
 * Each figure is the difference to a bare Node.js process just before it. The files are in the page cache.
 * A member of `members` takes more memory, because it has a store, TLS links and the recipes.
 */
import { inTurns } from '../../contest.ts'
import type { Contestant } from '../../contestants.ts'
import type { Figure, FreshQuestion } from '../../question.ts'
import { type Start, startAboveBare } from '../../starts.ts'

/** A start is short, so it gets more rounds. */
const STARTS_PER_ROUND = 3
const ROWS = [
  { key: 'ms', what: 'start to first write, above bare Node.js', unit: 'ms' },
  { key: 'cpuMs', what: 'start: CPU time', unit: 'ms' },
  { key: 'files', what: 'start: loaded', unit: 'files' },
  { key: 'mib', what: 'start: resident memory', unit: 'MiB' },
] as const

export const start: FreshQuestion = {
  name: 'start',
  title: 'What does a lone peer on disk add to the start of Node.js, up to its first write?',
  async askFresh(options) {
    const turns = new Map<Contestant, () => Promise<Start>>([['vivarium', () => startAboveBare()]])
    turns.set('start', () => startAboveBare(undefined, true))
    // The first start reads the files from the disk.
    for (const turn of turns.values()) await turn()
    const results = await inTurns({ ...options, rounds: STARTS_PER_ROUND * options.rounds }, 'start', turns)
    return ROWS.flatMap(({ key, what, unit }) =>
      // The debugger reports only the files of the main thread.
      [...results]
        .filter(([who]) => who !== 'start' || key !== 'files')
        .map(([who, starts]): Figure => {
          return { id: `start-${key}`, what, who, unit, better: 'lower', rounds: starts.map(each => each[key]) }
        }),
    )
  },
}
