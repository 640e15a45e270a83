/** Question: what does it cost to start a fleet, and to roll it? Each size and round has a process of its own. */
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { extname } from 'node:path'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { OWN_GROUP, owned } from '../../processes.js'
import type { Figure, Question } from '../../question.js'
import type { FleetCosts } from './fleet-run.js'

const extension = extname(import.meta.url)
const SIZES = [10, 30, 100]

const phases = [
  ['start', 'start at once'],
  ['restart', 'restart one by one'],
  ['replace', 'are replaced in memory'],
] as const

const costs = [
  ['dials', 'dials', 'dials'],
  ['cpuMs', 'CPU time', 'ms'],
  ['ms', 'time', 'ms'],
] as const

export const fleet: Question = {
  name: 'fleet',
  title: 'What does it cost to start a fleet, and to roll it?',
  onlyFull: true,
  async ask(contest) {
    const bySize = new Map<number, FleetCosts[]>()
    for (const size of SIZES) {
      const results = await contest.takeTurns(`a fleet of ${size}`, new Map([['vivarium', () => run(size)]]))
      bySize.set(size, results.get('vivarium')!)
    }
    return phases.flatMap(([phase, verb]) =>
      costs.flatMap(([cost, name, unit]) =>
        [...bySize].map(
          ([size, rounds]): Figure => ({
            id: `fleet-${phase}-${cost}-${size}`,
            what: `${size} members ${verb}: ${name}`,
            who: 'vivarium',
            unit,
            better: 'lower',
            rounds: rounds.map(round => round[phase][cost]),
            at: { curve: `members ${verb}: ${name}`, axis: 'members', x: size },
          }),
        ),
      ),
    )
  },
}

async function run(size: number): Promise<FleetCosts> {
  const child = owned(
    fork(fileURLToPath(new URL(`./fleet-run${extension}`, import.meta.url)), [String(size)], {
      ...OWN_GROUP,
      execArgv: extension === '.ts' ? ['--import', 'tsx'] : [],
      stdio: ['ignore', 'pipe', 'inherit', 'ipc'],
    }),
  )
  const [output, [code]] = await Promise.all([text(child.stdout!), once(child, 'exit')])
  if (code !== 0) throw new Error(`the fleet of ${size} ended with code ${code}`)
  return JSON.parse(output)
}
