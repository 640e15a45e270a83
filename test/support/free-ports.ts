/**
 * Free ports of this machine, for processes that are killed and restarted.
 * They are below the kernel's range for outgoing connections, so a redial cannot take the port of the peer it dials.
 * A port is unbound while its process is down. So each of mocha's workers has its own range, and cycles through it.
 */
import { createServer } from 'node:net'

const WORKERS_MAX = 4
const { MOCHA_WORKER_ID } = process.env
const RANGE = 20_000 / (MOCHA_WORKER_ID === undefined ? 1 : WORKERS_MAX)
const LOWEST = 12_000 + RANGE * (Number(MOCHA_WORKER_ID ?? 0) % WORKERS_MAX)
let next = Math.floor(Math.random() * RANGE)

/** Consecutive ports. */
export async function freePorts(count: number): Promise<number[]> {
  for (;;) {
    if (next + count > RANGE) next = 0
    const ports = Array.from({ length: count }, () => LOWEST + next++)
    if ((await Promise.all(ports.map(isFree))).every(Boolean)) return ports
  }
}

/** A base port such that base + 1 … base + count are free. */
export async function freeBasePort(count: number): Promise<number> {
  return (await freePorts(count))[0]! - 1
}

function isFree(port: number): Promise<boolean> {
  const server = createServer()
  return new Promise(resolve => {
    server.once('error', () => resolve(false))
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)))
  })
}
