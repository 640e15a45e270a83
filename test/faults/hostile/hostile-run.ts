/**
 * Sends many thousands of hostile connections to a peer that also serves well-behaved clients. What must hold:
 * - The service stays up, and well-behaved clients are answered about as fast as those of a second server that nobody
 *   attacks. Both are measured at the same time, so the load of the machine affects both.
 * - Memory does not grow with the number of attacks.
 *
 * Each server, its well-behaved clients and the attackers have a process of their own. The attackers get only the
 * processor time that the others leave; attackers.ts has the reason.
 */
import { setTimeout as pause } from 'node:timers/promises'
import { word } from '../../support/zookeeper/wire-client.ts'
import { type AnyOrders, MemberProcess } from '../harness/member-process.ts'
import { nodeCommand } from '../harness/node-command.ts'
import type { AttackerOrders } from './attackers.ts'
import type { ClientOrders, Report } from './good-clients.ts'
import type { Memory, ServerOrders } from './server.ts'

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
  /** The reports of the well-behaved clients after the warm-up: of the attacked server, and of the other one. */
  readonly attacked: Report
  readonly spared: Report
  /** Clients that are still attached after all attackers have left. Only the well-behaved ones should be. */
  readonly clientsLeft: number
  /** Connections that were refused, or closed to make room for others. */
  readonly rejected: number
  readonly perSecond: number
  /** CPU time of the server, including its work for the well-behaved clients. */
  readonly cpuMsPerConnection: number
}

const WARM_MS = 2000
const SETTLE_MS = 3000
/** With V8's default young generation, garbage alone moves the resident size by 30 MiB, which would hide a leak. */
const SERVER_FLAGS = ['--expose-gc', '--max-semi-space-size=2']

export async function runHostile(options: HostileOptions): Promise<HostileResult> {
  const { connections, warmUp, seed, niceness, pace, progress } = options
  const children: { kill(): Promise<void> }[] = []
  const start = <Orders extends AnyOrders>(name: string, plan: object, onReport = (_count: number) => {}) => {
    const command = nodeCommand(new URL(`./${name}.ts`, import.meta.url), plan, name === 'server' ? SERVER_FLAGS : [])
    const child = new MemberProcess<Orders, number>(name, command, { onReport, answerWithinMs: Infinity })
    children.push(child)
    return child
  }
  try {
    const serve = async () => {
      const server = start<ServerOrders>('server', { pace })
      const port = await server.order('port')
      return { server, port, good: start<ClientOrders>('good-clients', { port, serverPid: server.child.pid }) }
    }
    const [{ server, port, good }, other] = await Promise.all([serve(), serve()])
    const takeReports = () => Promise.all([good.order('takeReport'), other.good.order('takeReport')])
    const attackers = start<AttackerOrders>('attackers', { port, seed, niceness }, async count =>
      progress(count, (await server.order('measure', 'as it is')).memory),
    )
    await pause(WARM_MS)
    const before = await server.order('measure', 'settled')

    const began = performance.now()
    await attackers.order('continueTo', warmUp)
    await pause(SETTLE_MS)
    const warm = await server.order('measure', 'settled')
    await takeReports()
    const byKind = await attackers.order('continueTo', connections)
    const seconds = (performance.now() - began - SETTLE_MS) / 1000
    const [attacked, spared] = await takeReports()
    await pause(SETTLE_MS)
    const after = await server.order('measure', 'settled')
    return {
      byKind,
      memory: { before: before.memory, warm: warm.memory, after: after.memory },
      attacked,
      spared,
      clientsLeft: after.clients,
      rejected: Number(/zk_connection_rejected\t(\d+)/.exec(await word(port, 'mntr'))?.[1]),
      perSecond: Math.round(connections / seconds),
      cpuMsPerConnection: (after.cpuMs - before.cpuMs) / connections,
    }
  } finally {
    await Promise.all(children.map(child => child.kill()))
  }
}
