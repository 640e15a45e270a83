/**
 * Puts 127.0.0.1 a round trip of 2 ms away. Call it only inside a network namespace of this process.
 * All packets pass through a TUN device and delay-line.c, so the kernel needs no netem.
 */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ROOT } from '../../root.ts'
import { median } from '../../statistics.ts'

export const ROUND_TRIP_MS = 2
const DEVICE = 'delayed'
const PINGS = 200

export async function delayLoopback(): Promise<void> {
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
export async function pingMs(): Promise<number> {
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
