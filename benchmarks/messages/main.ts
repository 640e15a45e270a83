/**
 * What it costs that no message overtakes a write: this build beside another one, in turns. Each has three voters and
 * a standby on disks, with their peers in threads, and one client of `connect()`.
 * - Without writes, on loopback: the time and the rate of requests, and the rate of broadcasts.
 * - At a round trip of 2 ms, while the fleet takes 200 locks a second: the mean time of a request. A median would hide
 *   the few requests that wait. This part needs root, /dev/net/tun and a C compiler.
 *
 *   node dist/benchmarks/messages/main.js FORMER_CHECKOUT [--rounds 5] [--ms 450] [--locks 200] [--rows voter]
 */
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { freePorts } from '../../lib/cli/bench/free-ports.ts'
import { insideNamespaces, prepareInside, runInside } from '../../test/faults/network/namespaces.ts'
import { hardware } from '../machine.ts'
import { endAllAtExit, OWN_GROUP, owned, temporaryFolder } from '../processes.ts'
import { delayLoopback, pingMs } from '../questions/round-trip/delayed-loopback.ts'
import { ROOT } from '../root.ts'
import { median } from '../statistics.ts'
import type { Order, Place, Result } from './instance.ts'

/** By id, from 1. */
type Fleet = readonly ChildProcess[]
type Rows = Record<string, (fleet: Fleet) => Promise<number>>

const [VOTERS, STANDBY, CLIENT] = [[1, 2, 3], 4, 5] as const

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: 'string', default: '5' },
    ms: { type: 'string', default: '450' },
    locks: { type: 'string', default: '200' },
    rows: { type: 'string', default: '' },
  },
})
const [rounds, ms, locksPerSecond] = [Number(values.rounds), Number(values.ms), Number(values.locks)]
if (positionals.length !== 1 || !(rounds >= 1 && ms >= 1 && locksPerSecond >= 1)) {
  console.error('Name one built checkout to compare with. --rounds, --ms and --locks take positive numbers.')
  process.exit(2)
}

async function startFleet(checkout: string): Promise<Fleet> {
  const [ports, folder] = [await freePorts(5), await temporaryFolder()]
  const start = async (id: number): Promise<ChildProcess> => {
    const given = [resolve(checkout), JSON.stringify({ id, ports, folder } satisfies Place)]
    const child = owned(fork(new URL('instance.js', import.meta.url), given, OWN_GROUP))
    await once(
      child.on('exit', () => child.killed || process.exit(1)),
      'message',
    )
    return child
  }
  return [...(await Promise.all([...VOTERS, STANDBY].map(start))), await start(CLIENT)]
}

async function ask(fleet: Fleet, id: number, order: Order): Promise<Result> {
  fleet[id - 1]!.send(order)
  return (await once(fleet[id - 1]!, 'message'))[0]
}

const perSecond = ({ count, elapsedMs }: Result): number => (1000 * count) / elapsedMs
const toSecond = (inFlight: number): Order => ({ kind: 'requests', ms, to: [2], inFlight, afterWrite: false })

const withoutWrites: Rows = {
  'a request (ms)': async fleet => 1000 / perSecond(await ask(fleet, 1, toSecond(1))),
  'requests, 64 in flight (/s)': async fleet => perSecond(await ask(fleet, 1, toSecond(64))),
  'broadcasts (/s)': async fleet => perSecond(await ask(fleet, 1, { kind: 'broadcasts', ms })),
}

/** The mean time of a request, with each voter as the caller for a third of the time. */
function underLocks(receivers: readonly number[], afterWrite: boolean): Rows[string] {
  return async fleet => {
    const locks = (all: number) =>
      Promise.all(fleet.map((_, at) => ask(fleet, at + 1, { kind: 'locks', perSecond: all / fleet.length })))
    await locks(locksPerSecond)
    let sumMs = 0
    for (const id of VOTERS) {
      const to = receivers.filter(each => each !== id)
      const { count, callsMs } = await ask(fleet, id, { kind: 'requests', ms: ms / 3, to, inFlight: 1, afterWrite })
      sumMs += callsMs / count
    }
    await locks(0)
    return sumMs / VOTERS.length
  }
}

const withLocks: Rows = Object.fromEntries(
  Object.entries({ 'a voter': VOTERS, 'a standby': [STANDBY], 'a client of connect()': [CLIENT] }).flatMap(
    ([name, receivers]) => [
      [`to ${name} (ms)`, underLocks(receivers, false)],
      [`to ${name}, right after a write (ms)`, underLocks(receivers, true)],
    ],
  ),
)

async function compare(all: Rows): Promise<void> {
  const rows = Object.entries(all).filter(([name]) => name.includes(values.rows))
  if (rows.length === 0) return
  const fleets = await Promise.all([positionals[0]!, ROOT].map(startFleet))
  const table: Record<string, object> = {}
  const rounded = (figures: readonly number[]): number => Number(median(figures).toPrecision(3))
  for (const [name, measure] of rows) {
    const [former, own]: [number[], number[]] = [[], []]
    // The first round lets V8 compile.
    for (let round = -1; round < rounds; round++)
      for (const at of round % 2 === 0 ? [0, 1] : [1, 0]) {
        const figure = await measure(fleets[at]!)
        if (round >= 0) [former, own][at]!.push(figure)
      }
    const ratios = own.map((figure, round) => figure / former[round]!)
    table[name] = {
      former: rounded(former),
      'this build': rounded(own),
      difference: rounded(own.map((figure, round) => figure - former[round]!)),
      ratio: rounded(ratios),
      'ratios of the rounds': `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`,
    }
  }
  console.table(table)
  await Promise.all(fleets.flat().map(child => child.kill('SIGKILL') && once(child, 'exit')))
}

endAllAtExit()
if (insideNamespaces()) {
  prepareInside()
  await delayLoopback()
  console.log(`With ${locksPerSecond} locks a second, at a round trip of ${(await pingMs()).toFixed(2)} ms:`)
  await compare(withLocks)
  process.exit()
}
console.log(`${hardware()}\nWithout writes, on loopback:`)
await compare(withoutWrites)
// The program in the namespaces cannot remove its data when it is killed.
Object.assign(process.env, { TMPDIR: await temporaryFolder() })
process.exit(await runInside())
