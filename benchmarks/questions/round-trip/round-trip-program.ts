/**
 * Measures services where 127.0.0.1 is a round trip of 2 ms away. Started by round-trip.ts, inside namespaces that end
 * with this process. All packets pass through a TUN device and delay-line.c, so the kernel needs no netem.
 */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { prepareInside } from '../../../test/faults/network/namespaces.ts'
import type { ContestOptions } from '../../contest.ts'
import { Elections } from '../../elections.ts'
import type { Figure } from '../../question.ts'
import { ROOT } from '../../root.ts'
import { median } from '../../statistics.ts'
import { withServices } from '../everyday/everyday.ts'
import {
  lockContended,
  lockNew,
  oneWrite,
  queueItem,
  read,
  setting,
  updates,
  withRows,
  writesInFlight,
} from '../everyday/measurements.ts'
import { warmServices } from '../everyday/warm-services.ts'

export type RoundTripJob = Omit<ContestOptions, 'progress' | 'elections' | 'lineUp'>

export type RoundTripMessage =
  | { readonly kind: 'progress' | 'election' | 'programs' | 'absent' | 'notes'; readonly text: string }
  | { readonly kind: 'figures'; readonly figures: readonly Figure[] }

const ROUND_TRIP_MS = 2
const DEVICE = 'delayed'
const PINGS = 200
const PRODUCTS = ['postgres-store', 'disks', 'ZooKeeper', 'etcd', 'PostgreSQL', 'Redis'] as const
const MEASUREMENTS = [oneWrite, writesInFlight, read, setting, updates, lockContended, queueItem, lockNew]

const send = (message: RoundTripMessage) => new Promise(resolve => process.send!(message, resolve))

prepareInside()
await delayLoopback()
const measuredMs = await pingMs()
if (measuredMs < ROUND_TRIP_MS) throw new Error(`the round trip is ${measuredMs} ms, so packets miss the delay`)
const lineUp = {
  programs: new Set([`the round trip of ${ROUND_TRIP_MS} ms took ${measuredMs.toFixed(2)} ms`]),
  absent: new Set<string>(),
  notes: new Set<string>(),
}
const options: ContestOptions = {
  ...(JSON.parse(process.argv[2]!) as RoundTripJob),
  progress: text => void send({ kind: 'progress', text: `round trip · ${text}` }),
  elections: new Elections(text => send({ kind: 'election', text })),
  lineUp,
}
const figures = await withServices(PRODUCTS, options, async services => {
  const measure = await warmServices('round-trip', services, options)
  return measure(withRows(MEASUREMENTS, options.rows))
})
for (const kind of ['programs', 'absent', 'notes'] as const) for (const text of lineUp[kind]) await send({ kind, text })
await send({
  kind: 'figures',
  figures: figures.map(figure => ({ ...figure, what: `${figure.what}, at ${ROUND_TRIP_MS} ms` })),
})
process.exit()

async function delayLoopback(): Promise<void> {
  const program = join(tmpdir(), 'delay-line')
  execFileSync('cc', ['-O2', '-o', program, join(ROOT, 'benchmarks/questions/round-trip/delay-line.c')])
  const ip = (...commands: string[]) => execFileSync('ip', ['-batch', '-'], { input: commands.join('\n') })
  ip(`tuntap add ${DEVICE} mode tun`, `link set ${DEVICE} mtu 9000 txqueuelen 10000 up`)
  // The kernel must accept packets of 127.0.0.1 from the device. These settings belong to this namespace.
  for (const device of ['all', DEVICE])
    for (const [name, value] of Object.entries({ route_localnet: 1, accept_local: 1, rp_filter: 0 }))
      writeFileSync(`/proc/sys/net/ipv4/conf/${device}/${name}`, `${value}`)
  // Packets that processes send take the device. Those that come back from it are delivered.
  ip(
    `route add 127.0.0.0/8 dev ${DEVICE} src 127.0.0.1 table 100`,
    'rule add pref 10 iif lo lookup 100',
    'rule add pref 20 lookup local',
    'rule del pref 0',
  )
  // It must not wait for a core behind the load.
  const line = spawn('nice', ['-n', '-10', program, DEVICE, `${500 * ROUND_TRIP_MS}`], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  line.once('exit', () => process.exit(1))
  await once(line.stdout, 'data')
}

/** The median time of an echo over TCP. */
async function pingMs(): Promise<number> {
  const server = createServer({ noDelay: true }, socket => socket.pipe(socket)).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const socket = connect({ host: '127.0.0.1', port: (server.address() as AddressInfo).port, noDelay: true })
  const times: number[] = []
  while (times.length < PINGS) {
    const begun = performance.now()
    socket.write('.')
    await once(socket, 'data')
    times.push(performance.now() - begun)
  }
  socket.end()
  server.close()
  return median(times)
}
