/**
 * npm run suite -- hostile [--connections 200000] [--seed S] [--nice 19] [--pace 1000] [--no-timing]
 *
 * Prints the measurements. The last line counts the bounds that were kept.
 * Exits with code 1 if a well-behaved client was not served, or if memory was kept.
 * - `--nice` gives the attackers a lower priority. On a busy machine they then hardly run, and `--nice 0` helps.
 * - `--pace 0` removes the server's limit on connections a second, so that it handles every attack.
 * - With `--no-timing`, for a busy machine, the times are printed and not checked.
 */
import { parseArgs } from 'node:util'
import type { Report } from './good-clients.ts'
import { runHostile } from './hostile-run.ts'
import type { Memory } from './server.ts'

const { values } = parseArgs({
  options: {
    connections: { type: 'string', default: '200000' },
    seed: { type: 'string', default: '1' },
    nice: { type: 'string', default: '19' },
    pace: { type: 'string', default: '1000' },
    'no-timing': { type: 'boolean', default: false },
  },
})
const connections = Number(values.connections)
/** A full run first measures memory after this many connections, when the heap has reached its stable size. */
const WARM_UP_WHOLE = 20_000
const warmUp = Math.min(WARM_UP_WHOLE, Math.ceil(connections / 3))
const MIB = 1024 ** 2
/** Smaller differences come from the clock of the event loop. */
const P99_FLOOR_MS = 5
/** Smaller differences come from other requests that are handled first in the same turn of the event loop. */
const SERVED_P99_FLOOR_MS = 2
const BUSY_MS = 3
const growthMax = warmUp >= WARM_UP_WHOLE ? 16e6 : 48e6

const result = await runHostile({
  connections,
  warmUp,
  seed: Number(values.seed),
  niceness: Number(values.nice),
  pace: Number(values.pace),
  progress: (count, memory) => console.log(`${String(count).padStart(7)} connections: ${formatMemory(memory)}`),
})
const { byKind, memory, quiet, attacked, quietAgain, clientsLeft, rejected, perSecond, cpuMsPerConnection } = result
for (const [kind, count] of byKind) console.log(`${String(count).padStart(7)} ${kind}`)
console.log(
  `${connections} connections, ${perSecond} a second, ${rejected} of them not let in, ${cpuMsPerConnection.toFixed(2)} ms of the server's CPU each`,
)
const grown = memory.after.rss - memory.warm.rss
console.log(`before: ${formatMemory(memory.before)}`)
console.log(`after ${warmUp}: ${formatMemory(memory.warm)}`)
console.log(`at the end: ${formatMemory(memory.after)} (RSS ${mib(grown)} more)`)
const phases = (of: (report: Report) => number): string =>
  `p99 ${of(quiet).toFixed(1)} ms before, ${of(attacked).toFixed(1)} ms during, ${of(quietAgain).toFixed(1)} ms afterwards`
console.log(`well-behaved clients: ${phases(({ p99Ms }) => p99Ms)}; ${attacked.answered} answers`)
console.log(`without run-queue delay: ${phases(({ servedP99Ms }) => servedP99Ms)}`)
console.log(
  `new well-behaved clients: ${phases(({ connectP99Ms }) => connectP99Ms)}; ${attacked.newSessions} sessions, ${attacked.turnedAway} attempts refused`,
)

const bounds: (readonly [string, boolean])[] = [
  ['well-behaved clients are served to the end', attacked.answered > 0 && attacked.newSessions > 0],
  // The new client may be connected at that moment.
  ['no attacker is still attached', clientsLeft <= 5],
  [`RSS at most ${growthMax / 1e6} MB above that after the first`, grown <= growthMax],
]
// Times are checked only in a whole run, started by hand, because the build machine is shared. If a quiet server
// already answers slowly, the machine is busy. Then only the time without waiting for a processor is meaningful.
const within = (before: number, during: number, floor: number): boolean => during <= 2 * Math.max(before, floor)
const busy = Math.max(quiet.p99Ms, quietAgain.p99Ms) > BUSY_MS
const isTimed = warmUp >= WARM_UP_WHOLE && !values['no-timing']
if (!isTimed) console.log('not checked: p99, since this is a short run or has --no-timing')
else
  bounds.push([
    'p99 without the waiting at most twice that of before',
    within(quiet.servedP99Ms, attacked.servedP99Ms, SERVED_P99_FLOOR_MS),
  ])
if (isTimed && busy) console.log('not checked: p99 with the waiting, since the machine is busy')
if (isTimed && !busy)
  bounds.push(['p99 at most twice that of before', within(quiet.p99Ms, attacked.p99Ms, P99_FLOOR_MS)])
for (const [bound, kept] of bounds) console.log(`${kept ? 'kept' : 'NOT kept'}: ${bound}`)
const kept = bounds.filter(([, each]) => each).length
console.log(`${kept} passed, ${bounds.length - kept} failed`)
process.exitCode = kept === bounds.length ? 0 : 1

function formatMemory({ rss, heapUsed, heapTotal, external }: Memory): string {
  return `RSS ${mib(rss)}, heap ${mib(heapUsed)} of ${mib(heapTotal)}, beside it ${mib(external)}`
}

function mib(bytes: number): string {
  return `${(bytes / MIB).toFixed(1)} MiB`
}
