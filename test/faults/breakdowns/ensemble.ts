/** Three member processes on loopback, with their logs. */
import { ok } from 'node:assert/strict'
import type { Health } from '../../../lib/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { eventually } from '../../support/until.ts'
import { WAIT_MS } from '../harness/member-process.ts'
import { loopback, type Network } from '../harness/network.ts'
import { ProcessEnsemble } from '../harness/process-ensemble.ts'
import { proxied } from '../network/proxy.ts'

export const TOKEN = 'token-of-the-breakdowns'
export const WATCHES_WARN_ABOVE = 10_000
const POLL_MS = 200

/** How one start of a member differs from the usual one. */
export interface Start {
  /** The command that runs Node.js. It must not change the process id. */
  readonly under?: readonly string[]
  readonly options?: object
  readonly tls?: object
}

/** The faults that member.mjs injects into its own process. */
type Orders = Record<'block' | 'setClock' | 'fillDisk', () => void>

/** Resolves with the milliseconds that it took. An error of `holds` counts as false: the member may not answer. */
export async function timeUntil(what: string, withinMs: number, holds: () => Promise<boolean>): Promise<number> {
  const began = performance.now()
  await eventually(async () => ok(await holds(), 'it does not hold'), withinMs, POLL_MS).catch(error => {
    throw new Error(`not within ${withinMs} ms: ${what} (${error.message})`)
  })
  return performance.now() - began
}

/** A member as its operator reaches it. It outlasts its processes. */
export class Member {
  readonly id: number
  readonly url: string
  readonly clientPort: number

  constructor(id: number, [httpPort, clientPort]: readonly number[]) {
    this.id = id
    this.url = `http://127.0.0.1:${httpPort}`
    this.clientPort = clientPort!
  }

  async get(path: string): Promise<string> {
    const headers = { authorization: `Bearer ${TOKEN}` }
    return (await fetch(`${this.url}${path}`, { headers, signal: AbortSignal.timeout(10_000) })).text()
  }

  async health(): Promise<Health> {
    return JSON.parse(await this.get('/readyz'))
  }
}

export class Ensemble extends ProcessEnsemble<Orders> {
  readonly members: readonly Member[]
  /** The lines of all members, in the order of their arrival. */
  readonly log: { readonly member: number; readonly at: number; readonly line: string }[] = []
  /** Closed with the ensemble. */
  readonly clients: { close(): Promise<void> }[] = []

  private constructor(network: Network, ports: readonly number[]) {
    super(new URL('./member.mjs', import.meta.url), network)
    this.members = this.ids.map(id => new Member(id, ports.slice(2 * (id - 1))))
  }

  static async prepare(isProxied = false): Promise<Ensemble> {
    // After a cut, every connection continues.
    return new Ensemble(
      await (isProxied ? proxied(3, { withProbability: () => false }) : loopback(3)),
      await freePorts(6),
    )
  }

  /** Resolves when the peer is open and answers by HTTP. */
  start({ id, url, clientPort }: Member, { under = [], options, tls }: Start = {}): Promise<void> {
    const plan = {
      clientPort,
      watchesWarnAbove: WATCHES_WARN_ABOVE,
      ...options,
      listen: { ...this.network.listen(id), tls },
      httpPort: Number(new URL(url).port),
      token: TOKEN,
    }
    const onLine = (line: string) => this.log.push({ member: id, at: performance.now(), line })
    return this.launch(id, plan, { under, onLine }).ready()
  }

  /** Resolves when all members are ready and connected to each other. */
  async whole(): Promise<void> {
    const isWell = async (member: Member) => {
      const { ok, causes } = await member.health()
      return ok && causes.every(({ member }) => member === undefined)
    }
    const all = async () => (await Promise.all(this.members.map(isWell))).every(Boolean)
    await timeUntil('all members are ready', WAIT_MS, all)
  }

  /** The member that most recently logged that it leads. */
  get leader(): Member {
    return this.members[this.log.findLast(({ line }) => line.includes('this peer leads'))!.member - 1]!
  }

  get follower(): Member {
    return this.members.find(member => member !== this.leader)!
  }

  override async close(): Promise<void> {
    await Promise.allSettled(this.clients.map(client => client.close()))
    await super.close()
  }
}
