/**
 * Free ports of this machine, for processes that are killed and restarted.
 * They are below the kernel's range for outgoing connections. A redial therefore cannot take the port of the peer it
 * waits for.
 * A port is unbound while its process is down. So each lane of `npm test` has its own range, and goes through it in turn.
 */
import { createServer } from 'node:net'
import { lanes } from './lanes/lanes.js'

const { TEST_LANE } = process.env
const RANGE = Math.floor(20_000 / (TEST_LANE === undefined ? 1 : lanes.length))
const LOWEST = 12_000 + RANGE * Number(TEST_LANE ?? 0)
let next = Math.floor(Math.random() * RANGE)

/** Consecutive ports. */
export async function freePorts(count: number): Promise<number[]> {
  for (;;) {
    if (next + count > RANGE) next = 0
    const ports = Array.from({ length: count }, () => LOWEST + next++)
    if ((await Promise.all(ports.map(isFree))).every(Boolean)) return ports
  }
}

function isFree(port: number): Promise<boolean> {
  const server = createServer()
  return new Promise(resolve => {
    server.once('error', () => resolve(false))
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)))
  })
}
