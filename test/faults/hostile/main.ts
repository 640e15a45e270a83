/**
 * npm run suite -- hostile [--connections 200000] [--seed S] [--nice 19] [--pace 1000]
 *
 * Prints the measurements. The last line counts the bounds that were kept.
 * Exits with code 1 if a well-behaved client was not served or waited too long, or if memory was kept.
 * - `--nice` gives the attackers a lower priority. On a busy machine they then hardly run, and `--nice 0` helps.
 * - `--pace 0` removes the server's limit on connections a second, so that it handles every attack.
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
  },
})
const connections = Number(values.connections)
/** A full run first measures memory after this many connections, when the heap has reached its stable size. */
const WARM_UP_WHOLE = 20_000
const warmUp = Math.min(WARM_UP_WHOLE, Math.ceil(connections / 3))
const MIB = 1024 ** 2
/** Smaller differences come from other requests that are handled first in the same turn of the event loop. */
const SERVED_P99_FLOOR_MS = 2
/** A request may wait for the hostile connections of one turn. An attack that blocks the event loop takes far longer. */
const P99_RATIO_MAX = 5
const growthMax = warmUp >= WARM_UP_WHOLE ? 16e6 : 48e6

const result = await runHostile({
  connections,
  warmUp,
  seed: Number(values.seed),
  niceness: Number(values.nice),
  pace: Number(values.pace),
  progress: (count, memory) => console.log(`${String(count).padStart(7)} connections: ${formatMemory(memory)}`),
})
const { byKind, memory, attacked, spared, clientsLeft, rejected, perSecond, cpuMsPerConnection } = result
for (const [kind, count] of byKind) console.log(`${String(count).padStart(7)} ${kind}`)
console.log(
  `${connections} connections, ${perSecond} a second, ${rejected} of them not let in, ${cpuMsPerConnection.toFixed(2)} ms of the server's CPU each`,
)
const grown = memory.after.rss - memory.warm.rss
console.log(`before: ${formatMemory(memory.before)}`)
console.log(`after ${warmUp}: ${formatMemory(memory.warm)}`)
console.log(`at the end: ${formatMemory(memory.after)} (RSS ${mib(grown)} more)`)
const phases = (of: (report: Report) => number): string =>
  `p99 ${of(attacked).toFixed(1)} ms, and ${of(spared).toFixed(1)} ms at the server that nobody attacks`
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
  // On a shared machine, most of a long answer is the wait for a processor, which the server does not cause.
  [
    `p99 without run-queue delay at most ${P99_RATIO_MAX} times that of the other server`,
    attacked.servedP99Ms <= P99_RATIO_MAX * Math.max(spared.servedP99Ms, SERVED_P99_FLOOR_MS),
  ],
]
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
