/**
 * Sends many thousands of hostile connections to a peer that also serves well-behaved clients. What must hold:
 * - The service stays up, and well-behaved clients are answered as fast as before.
 * - Memory does not grow with the number of attacks.
 *
 * The server, the well-behaved clients and the attackers are three processes. The attackers get only the processor time
 * that the others leave; attackers.ts has the reason.
 */
import { word } from '../../support/zookeeper/wire-client.js'
import type { Progress } from './attackers.js'
import { Child } from './child.js'
import type { Report } from './good-clients.js'
import type { Answer, Memory, Question } from './server.js'

export interface HostileOptions {
  readonly connections: number
  /** Memory is first measured after this many connections. The later ones must not increase it. */
  readonly warmUp: number
  readonly seed: number
  /** The niceness of the attackers, 0 to 19. It gives priority to the server and the well-behaved clients. */
  readonly niceness: number
  /** The connections that the server accepts in a second; 0 means no limit. */
  readonly pace: number
  /** Called after each ten thousand connections. */
  readonly progress: (connections: number, memory: Memory) => void
}

export interface HostileResult {
  readonly byKind: ReadonlyMap<string, number>
  readonly memory: { readonly before: Memory; readonly warm: Memory; readonly after: Memory }
  /** The reports of the well-behaved clients: before, during and after the attack. */
  readonly quiet: Report
  readonly attacked: Report
  readonly quietAgain: Report
  /** Clients that are still attached after all attackers have left. Only the well-behaved ones should be. */
  readonly clientsLeft: number
  /** Connections that were refused, or closed to make room for others. */
  readonly rejected: number
  readonly perSecond: number
  /** CPU time of the server, including its work for the well-behaved clients. */
  readonly cpuMsPerConnection: number
}

const WARM_MS = 2000
const QUIET_MS = 5000
const SETTLE_MS = 3000

export async function runHostile(options: HostileOptions): Promise<HostileResult> {
  const { connections, warmUp, seed, niceness, pace, progress } = options
  const server = new Child('server.ts', [String(pace)])
  const children = [server]
  const look = (question: Question) => server.ask(question) as Promise<Answer>
  try {
    const { port, pid } = (await server.next()) as { readonly port: number; readonly pid: number }
    const good = new Child('good-clients.ts', [port, pid].map(String))
    const attackers = new Child('attackers.ts', [port, seed, niceness].map(String))
    children.push(good, attackers)
    await pause(WARM_MS)
    await good.ask('report')
    await pause(QUIET_MS)
    const quiet = (await good.ask('report')) as Report
    const before = await look('settled')

    const began = performance.now()
    const wave = async (until: number): Promise<ReadonlyMap<string, number>> => {
      attackers.send(until)
      for (;;) {
        const { connections, byKind } = (await attackers.next()) as Progress
        if (byKind !== undefined) return new Map(byKind)
        progress(connections, (await look('as it is')).memory)
      }
    }
    await wave(warmUp)
    await pause(SETTLE_MS)
    const warm = await look('settled')
    const byKind = await wave(connections)
    const seconds = (performance.now() - began - SETTLE_MS) / 1000
    const attacked = (await good.ask('report')) as Report
    await pause(SETTLE_MS)
    const after = await look('settled')
    await good.ask('report')
    await pause(QUIET_MS)
    return {
      byKind,
      memory: { before: before.memory, warm: warm.memory, after: after.memory },
      quiet,
      attacked,
      quietAgain: (await good.ask('report')) as Report,
      clientsLeft: after.clients,
      rejected: Number(/zk_connection_rejected\t(\d+)/.exec(await word(port, 'mntr'))?.[1]),
      perSecond: Math.round(connections / seconds),
      cpuMsPerConnection: (after.cpuMs - before.cpuMs) / connections,
    }
  } finally {
    await Promise.all(children.map(child => child.end()))
  }
}

function pause(ms: number): Promise<void> {
  return new Promise(resolve => setTimeout(resolve, ms))
}
