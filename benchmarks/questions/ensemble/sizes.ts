/**
 * Question: what do more voters or observers cost? It runs the command `vivarium bench`, as a user would.
 * - All members make calls, and each round has new members.
 * - The CPU time of a member includes its share of the load, and is divided by the calls of all members.
 * - The figure of a follower or an observer is the mean of all members with that role.
 * - The members share the cores, so the rates fall with their number. On separate machines, the leader's CPU time
 *   limits the writes, and each member adds reads.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import type { MemberFigures, Result } from '../../../lib/cli/bench/measure.ts'
import { inTurns } from '../../contest.ts'
import { type Contestant, SHAPES } from '../../contestants.ts'
import type { Shape } from '../../ensembles/ensemble.ts'
import { vivariumProgram } from '../../ensembles/vivarium.ts'
import { OWN_GROUP, owned, removeFolder, temporaryFolder } from '../../processes.ts'
import type { Figure, FreshQuestion } from '../../question.ts'
import { ROOT } from '../../root.ts'
import { median } from '../../statistics.ts'

const SHAPE_OF: Readonly<Record<(typeof SHAPES)[number], Shape>> = {
  'voters-3': { voters: 3, observers: 0 },
  'voters-5': { voters: 5, observers: 0 },
  'voters-7': { voters: 7, observers: 0 },
  'observers-2': { voters: 3, observers: 2 },
  'observers-4': { voters: 3, observers: 4 },
}
/** Of all members together. It divides by 3, 5 and 7. */
const IN_FLIGHT = 105
/** The members are new in each round, so a measurement is this many times as long as those of warm servers. */
const LENGTH = 8
const LOADS = ['write', 'read']
const ROLES = { leading: 'the leader', following: 'a follower', observing: 'an observer' }

export const sizes: FreshQuestion = {
  name: 'sizes',
  title: 'What do more voters or observers cost a write and a read?',
  async askFresh(options) {
    options.lineUp?.programs.add(vivariumProgram())
    const turns = SHAPES.map(who => [who, () => bench(SHAPE_OF[who], LENGTH * options.ms)] as const)
    const results = [...(await inTurns(options, 'writes and reads by size', new Map(turns)))]
    return LOADS.flatMap((_, load) =>
      results.flatMap(([who, rounds]) =>
        figuresOf(
          who,
          rounds.map(round => round[load]!),
        ),
      ),
    )
  },
}

async function bench({ voters, observers }: Shape, ms: number): Promise<Result[]> {
  const disk = await temporaryFolder()
  const flags = { voters, observers, disk, 'in-flight': IN_FLIGHT / (voters + observers), for: `${ms}ms` }
  const args = [...LOADS, '--json', ...Object.entries(flags).map(([name, value]) => `--${name}=${value}`)]
  const child = spawn(process.execPath, [join(ROOT, 'dist/lib/cli/main.js'), 'bench', ...args], {
    ...OWN_GROUP,
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const [lines, [code]] = await Promise.all([text(child.stdout), once(owned(child), 'exit')])
  await removeFolder(disk)
  if (code !== 0) throw new Error(`vivarium bench ${args.join(' ')} ended with exit code ${code}`)
  return lines
    .trim()
    .split('\n')
    .map(line => JSON.parse(line))
}

/** A member's CPU time is divided by the calls of all members, because it takes part in every write. */
function figuresOf(who: Contestant, rounds: readonly Result[]): Figure[] {
  const { load } = rounds[0]!
  const row = (id: string, what: string, unit: Figure['unit'], value: (round: Result) => number): Figure => {
    const better = unit === '/s' ? 'higher' : 'lower'
    return { id: `sizes-${load}-${id}`, table: 'sizes', what, who, unit, better, rounds: rounds.map(value) }
  }
  const cpuOf = (members: readonly MemberFigures[], { calls }: Result) =>
    (1000 * members.reduce((sum, { cpuMs }) => sum + cpuMs!, 0)) / calls
  const ofRole = Object.entries(ROLES).flatMap(([role, name]) => {
    const inRole = ({ members }: Result) => members.filter(member => member.role === role)
    const mean = (round: Result) => cpuOf(inRole(round), round) / inRole(round).length
    return inRole(rounds[0]!).length === 0 ? [] : row(role, `a ${load}: CPU time of ${name}`, 'µs', mean)
  })
  const parts = rounds[0]!.members.map(({ name }, at) => ({
    name,
    value: median(rounds.map(round => cpuOf([round.members[at]!], round))),
  }))
  return [
    row('rate', `${load}s, ${IN_FLIGHT} in flight`, '/s', ({ perSecond }) => perSecond),
    row('p99', `a ${load}: p99`, 'ms', ({ p99Ms }) => p99Ms),
    { ...row('cpu', `a ${load}: CPU time of all members`, 'µs', round => cpuOf(round.members, round)), parts },
    ...ofRole,
  ]
}
