/**
 * npm run test:blocked -- [--rounds 1] [--seconds 1,3,10] [--no-timing] [--no-thread]
 *
 * Blocks the application of each of three members in turn. Timing is checked too, which needs an idle machine.
 * `--no-thread` shows what the thread prevents. Exits with code 1 after a violation.
 */
import { parseArgs } from 'node:util'
import { BlockedRun, HOLDER_TIMEOUT_MS } from './blocked-run.js'

/** One write in a hundred is later than the p99 by definition. Late ones come in bursts, so the bound has room. */
const LATE_SHARE_MAX = 0.03
/** The shortest that the default ticks allow. */
const OTHERS_TIMEOUT_MS = 4000

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '1' },
    seconds: { type: 'string', default: '1,3,10' },
    'no-timing': { type: 'boolean' },
    'no-thread': { type: 'boolean' },
  },
})
const [rounds, seconds, isTimed] = [Number(values.rounds), values.seconds.split(',').map(Number), !values['no-timing']]
if (![rounds, ...seconds].every(number => Number.isInteger(number) && number > 0))
  throw new Error('--rounds and --seconds are whole numbers above 0')

const quantile = (ms: readonly number[], q: number) => ms.toSorted((a, b) => a - b)[Math.ceil(q * ms.length) - 1] ?? 0
const describe = (ms: readonly number[]) =>
  `${ms.length} writes, p50 / p99 / max ${[0.5, 0.99, 1].map(q => quantile(ms, q).toFixed(1)).join(' / ')} ms`

const violations: string[] = []
const [usual, blocked]: [number[], number[]] = [[], []]
const run = new BlockedRun()
try {
  await run.start(!values['no-thread'], isTimed ? OTHERS_TIMEOUT_MS : 2 * OTHERS_TIMEOUT_MS)
  // Cold code would make the usual latency look worse than it is.
  if (isTimed) await run.usual(run.members[0]!, 10_000)
  for (const ms of Array.from({ length: rounds }, () => seconds.map(each => each * 1000)).flat()) {
    for (const member of run.members) {
      if (violations.length > 0) break
      if (isTimed) usual.push(...(await run.usual(member, ms)))
      const name = `member ${member.id} (${(await member.order('facts')).role}), ${ms} ms`
      const { latenciesMs, lease, violations: found } = await run.block(member, ms)
      const fate = lease ? `ended at ${lease.endedMs.toFixed()} ms, taken at ${lease.takenMs.toFixed()} ms` : 'kept'
      console.log(`${name}: ${describe(latenciesMs)}; lease ${fate}`)
      blocked.push(...latenciesMs)
      violations.push(...found.map(violation => `${name}: ${violation}`))
      if (isTimed && lease && ms <= HOLDER_TIMEOUT_MS / 2) violations.push(`${name}: the lease was lost without need`)
    }
  }
} finally {
  await run.stop()
}
if (isTimed) {
  const p99 = quantile(usual, 0.99)
  const late = blocked.filter(ms => ms > p99).length / blocked.length
  console.log(`usual:   ${describe(usual)}`)
  console.log(`blocked: ${describe(blocked)}; ${(100 * late).toFixed(2)} % later than the usual p99`)
  if (late > LATE_SHARE_MAX) violations.push('too many writes were later than the usual p99')
  if (quantile(blocked, 1) > quantile(usual, 1) + 500) violations.push('a write took 500 ms longer than any usual one')
}
for (const violation of violations) console.log(`VIOLATION: ${violation}`)
if (violations.length > 0) process.exitCode = 1
else console.log('passed: no election, no session of others lost, each lease ended before the lock was taken')
