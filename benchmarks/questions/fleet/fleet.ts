/**
 * Question: what does it cost to start a fleet, and to roll it? Each size and round has a process of its own.
 * - All members share that process, so the start of Node.js is not counted. rollouts.ts has the phases.
 * - Over TCP, a hundred members saturate their one thread, so answers are late and cause further dials.
 * - On virtual time, the CPU time includes the simulation, and no sockets, TLS, LevelDB or periodic health check.
 * - Observers link only to the three voters, so the links grow with the fleet. Some CPU time grows with its square,
 *   because each change of the list has the whole list, and every member applies it.
 */
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { extname, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { OWN_GROUP, owned } from '../../processes.ts'
import type { Figure, Question } from '../../question.ts'
import type { FleetCosts } from './rollouts.ts'

const extension = extname(import.meta.filename)
const SIZES = [10, 30, 100]

const networks = [
  ['virtual', 'on virtual time'],
  ['tcp', 'over TCP'],
] as const

const phases = [
  ['start', 'start at once'],
  ['restart', 'restart one by one'],
  ['replace', 'in memory are replaced'],
] as const

const costs = [
  ['dials', 'dials', 'dials'],
  ['cpuMs', 'CPU time', 'ms'],
  ['ms', 'time', 'ms'],
] as const

export const fleet: Question = {
  name: 'fleet',
  title: 'What does it cost to start a fleet, and to roll it?',
  async ask(contest) {
    const figures: Figure[] = []
    for (const [network, where] of networks)
      for (const size of SIZES) {
        const turns = new Map([['vivarium', () => run(network, size)] as const])
        const rounds = (await contest.takeTurns(`a fleet of ${size} ${where}`, turns)).get('vivarium')!
        for (const [phase, verb] of phases)
          for (const [cost, name, unit] of costs)
            figures.push({
              id: `fleet-${network}-${size}-${phase}-${cost}`,
              what: `${size} members ${verb} ${where}: ${name}`,
              who: 'vivarium',
              unit,
              better: 'lower',
              rounds: rounds.map(round => round[phase][cost]),
              at: { curve: `members ${verb} ${where}: ${name}`, axis: 'members', x: size },
            })
      }
    return figures
  },
}

async function run(network: string, size: number): Promise<FleetCosts> {
  const child = owned(
    fork(join(import.meta.dirname, `fleet-run${extension}`), [network, String(size)], {
      ...OWN_GROUP,
      execArgv: [],
      stdio: ['ignore', 'pipe', 'inherit', 'ipc'],
    }),
  )
  const [output, [code]] = await Promise.all([text(child.stdout!), once(child, 'exit')])
  if (code !== 0) throw new Error(`the fleet of ${size} ended with code ${code}`)
  return JSON.parse(output)
}
