/**
 * The bytes that one lock allocates, and its CPU time, in three members of `start()` together. It needs Linux.
 * Each argument is a built checkout, such as one of an earlier release.
 * A busy machine raises both figures, because backups and timers then run more often for each lock.
 *
 *   node dist/benchmarks/lock-costs/main.js [CHECKOUT...] [--row new-names] [--locks 15000] [--profile heap]
 */
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { join, resolve } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { cpuMs, hardware } from '../machine.ts'
import { endAllAtExit, OWN_GROUP, owned, temporaryFolder } from '../processes.ts'
import { ROOT } from '../root.ts'
import type { Order, Row } from './member.ts'
import type { Costs } from './threads.ts'

const MEMBERS = 3
const ROWS: readonly Row[] = ['contended', 'new-names', 'one-by-one']
/** The members that have joined get their votes meanwhile. */
const SETTLE_MS = 5000

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { row: { type: 'string' }, locks: { type: 'string', default: '15000' }, profile: { type: 'string' } },
})
const rows = ROWS.filter(row => row === (values.row ?? row))
const count = Math.ceil(Number(values.locks) / MEMBERS)
const profile = (['cpu', 'heap'] as const).find(kind => kind === values.profile)
if (rows.length === 0 || !(count >= 1) || profile !== values.profile) {
  console.error(`--row takes ${ROWS.join(', ')}, --locks a positive number, and --profile cpu or heap`)
  process.exit(2)
}

async function startMembers(checkout: string): Promise<ChildProcess[]> {
  const env = {
    ...process.env,
    VIVARIUM_STORE: `file://${join(await temporaryFolder(), 'store')}`,
    VIVARIUM_SECRET: 'only for this measurement',
    VIVARIUM_ADDRESS: '127.0.0.1',
    VIVARIUM_LOG_LEVEL: 'error',
  }
  const members: ChildProcess[] = []
  while (members.length < MEMBERS) {
    const member = owned(fork(new URL('member.js', import.meta.url), [resolve(checkout)], { env, ...OWN_GROUP }))
    members.push(member.on('exit', () => member.killed || process.exit(1)))
    await once(member, 'message')
  }
  await wait(SETTLE_MS)
  return members
}

async function measure(checkout: string, row: Row, file: string): Promise<object> {
  const members = await startMembers(checkout)
  const pids = members.map(({ pid }) => pid!)
  const ask = (order: Order): Promise<Costs[][]> => {
    for (const member of members) member.send(order)
    return Promise.all(members.map(async member => (await once(member, 'message'))[0]))
  }
  // The first run lets V8 compile.
  await ask({ kind: 'run', row, count })
  await ask({ kind: 'begin', profile, file })
  const cpuBefore = cpuMs(pids)
  await ask({ kind: 'run', row, count })
  const cpuMicros = 1000 * (cpuMs(pids) - cpuBefore)
  const costs = await ask({ kind: 'end' })
  await Promise.all(members.map(member => member.kill('SIGKILL') && once(member, 'exit')))
  const perLock = (sum: number): number => Math.round(sum / count / MEMBERS)
  const of = (thread: number, cost: keyof Costs) => perLock(costs.reduce((sum, each) => sum + each[thread]![cost], 0))
  return {
    'bytes: application': of(0, 'bytes'),
    'bytes: peers': of(1, 'bytes'),
    bytes: of(0, 'bytes') + of(1, 'bytes'),
    'µs: application': of(0, 'cpuMicros'),
    'µs: peers': of(1, 'cpuMicros'),
    'µs: all threads': perLock(cpuMicros),
  }
}

endAllAtExit()
const table: Record<string, object> = {}
for (const row of rows)
  for (const [at, checkout] of (positionals.length > 0 ? positionals : [ROOT]).entries())
    table[`${row}, ${checkout}`] = await measure(checkout, row, `${row}-${at}`)
console.log(hardware())
console.table(table)
process.exit()
