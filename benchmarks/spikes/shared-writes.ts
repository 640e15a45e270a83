/**
 * The speed of shared writes. Each argument is a built checkout, and the checkouts take turns. The figures are medians.
 *
 * - `list`: the processor time of an `update` of 1,000 records with zod, on one peer in memory. Its unit is the time to
 *   parse, check and write that JSON. In `list-with-default`, the schema adds a field, so the update has to merge.
 * - `set` and `update`: the writes a second to a map of 1,000 keys. Three members of `start()` have a store, and the
 *   last of them keeps 64 writes in flight.
 *
 *   npm run build && node dist/benchmarks/spikes/shared-writes.js . ../vivarium-0.8 [--row list] [--rounds 3]
 */
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { createRequire } from 'node:module'
import { join, resolve } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { parseArgs } from 'node:util'
import * as z from 'zod'
import { endAllAtExit, OWN_GROUP, owned, temporaryFolder } from '../processes.js'

type Library = typeof import('vivarium')

const ROWS = ['list', 'list-with-default', 'set', 'update']
const SIZE = 1000
const IN_FLIGHT = 64
const RUN_MS = 4000
/** The members that have joined get their votes meanwhile. */
const SETTLE_MS = 5000
const Item = z.object({ id: z.string(), count: z.number(), tag: z.string() })
const itemAt = (at: number) => ({ id: `id${at}`, count: at, tag: 'abc' })
const median = (all: number[]): number => all.toSorted((a, b) => a - b)[all.length >> 1]!

async function cpuOf(updates: number, work: () => unknown): Promise<number> {
  const began = process.cpuUsage()
  for (let count = 0; count < updates; count++) await work()
  const { user, system } = process.cpuUsage(began)
  return user + system
}

async function openList({ Peer, sharedValue }: Library, row: string): Promise<() => Promise<number>> {
  const schema = z.array(row === 'list' ? Item : Item.extend({ hall: z.string().default('east') }))
  const peer = await Peer.open({ id: 1, dataDir: ':memory:' })
  const shared = await sharedValue(await peer.client({ sessionTimeoutMs: 40_000 }), '/list', { schema })
  const list = Array.from({ length: SIZE }, (_, at) => itemAt(at))
  await shared.set(list)
  const text = JSON.stringify(list)
  const change = (all: typeof list = []) =>
    all.map((item, at) => (at === 0 ? { ...item, count: item.count + 1 } : item))
  const updates = row === 'list' ? 100 : 20
  const bare = () => JSON.stringify(change(schema.parse(JSON.parse(text))))
  return async () => {
    const ratios: number[] = []
    while (ratios.length < 5)
      ratios.push((await cpuOf(updates, () => shared.update(change))) / (await cpuOf(updates, bare)))
    return median(ratios)
  }
}

async function openMap({ start, sharedMap }: Library, row: string): Promise<() => Promise<number>> {
  const map = await sharedMap(await start(), '/map', { schema: Item })
  let writes = 0
  const write = (n: number) =>
    row === 'set' ? map.set(`k${n % SIZE}`, itemAt(n)) : map.update(`k${n % SIZE}`, () => itemAt(n))
  return async () => {
    const [began, first] = [performance.now(), writes]
    const loop = async () => {
      while (performance.now() < began + RUN_MS) await write(writes++)
    }
    await Promise.all(Array.from({ length: IN_FLIGHT }, loop))
    return (1000 * (writes - first)) / (performance.now() - began)
  }
}

async function serve(checkout: string, row: string): Promise<void> {
  const library = await import(pathToFileURL(createRequire(join(checkout, 'package.json')).resolve('vivarium')).href)
  const run = await (row.startsWith('list') ? openList : openMap)(library, row)
  process.send!('ready')
  await once(process, 'message')
  // The first run lets V8 compile.
  await run()
  process.send!(await run())
}

async function measure(checkout: string, row: string): Promise<number> {
  const env = {
    ...process.env,
    VIVARIUM_ADDRESS: '127.0.0.1',
    VIVARIUM_STORE: `file://${join(await temporaryFolder(), 'store')}`,
    VIVARIUM_SECRET: 'only for this measurement',
    VIVARIUM_LOG_LEVEL: 'error',
  }
  const members: ChildProcess[] = []
  while (members.length < (row.startsWith('list') ? 1 : 3)) {
    const member = owned(fork(new URL(import.meta.url), [resolve(checkout), '--row', row], { env, ...OWN_GROUP }))
    members.push(member.on('exit', () => member.killed || process.exit(1)))
    await once(member, 'message')
  }
  if (members.length > 1) await wait(SETTLE_MS)
  members.at(-1)!.send('run')
  const [figure] = await once(members.at(-1)!, 'message')
  await Promise.all(members.map(member => member.kill('SIGKILL') && once(member, 'exit')))
  return figure
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { row: { type: 'string' }, rounds: { type: 'string', default: '3' } },
})
const rows = ROWS.filter(row => row === (values.row ?? row))
if (rows.length === 0 || positionals.length === 0 || !(Number(values.rounds) >= 1)) {
  console.error(`Name at least one checkout. --row takes ${ROWS.join(', ')}, and --rounds a positive number`)
  process.exit(2)
}
if (process.send) await serve(positionals[0]!, rows[0]!)
else {
  endAllAtExit()
  for (const row of rows) {
    const figures = new Map(positionals.map(checkout => [checkout, [] as number[]]))
    for (let round = 0; round < Number(values.rounds); round++)
      for (const [checkout, all] of figures) all.push(Number((await measure(checkout, row)).toPrecision(3)))
    for (const [checkout, all] of figures)
      console.log(`${row}, ${checkout}: ${median(all)} ${row.startsWith('list') ? '×' : '/s'} (${all.join(', ')})`)
  }
}
