/** Three member processes on loopback, with their logs. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import type { Health } from '../../../lib/index.js'
import { freePorts } from '../../support/free-ports.js'
import { type ProxyNetwork, proxied } from '../network/proxy.js'
import { eventually } from './eventually.js'

export const TOKEN = 'token-of-the-breakdowns'
export const WATCHES_WARN_ABOVE = 10_000
const PROGRAM = fileURLToPath(new URL('./member.mjs', import.meta.url))
const SETTLES_MS = 90_000

/** How one start of a member differs from the usual one. */
export interface Start {
  /** The command that runs Node.js. It must not change the process id. */
  readonly under?: readonly string[]
  readonly options?: object
  readonly tls?: object
}

export class Member {
  readonly id: number
  readonly volume: string
  readonly url: string
  readonly clientPort: number
  readonly #plan: { readonly options: object; readonly listen: object }
  readonly #logged: (line: string) => void
  #child: ChildProcess | undefined

  constructor(id: number, ensemble: Ensemble, [httpPort, clientPort]: readonly number[]) {
    this.id = id
    this.volume = join(ensemble.directory, String(id))
    this.url = `http://127.0.0.1:${httpPort}`
    this.clientPort = clientPort!
    const options = {
      id,
      dataDir: this.dataDir,
      members: ensemble.list,
      clientPort,
      watchesWarnAbove: WATCHES_WARN_ABOVE,
    }
    this.#plan = { options, listen: ensemble.listenOf(id) }
    this.#logged = line => ensemble.log.push({ member: id, at: performance.now(), line })
    mkdirSync(this.volume)
  }

  get dataDir(): string {
    return join(this.volume, 'data')
  }

  /** Resolves when the peer is open and answers by HTTP. */
  async start({ under = [], options, tls }: Start = {}): Promise<void> {
    const plan = {
      options: { ...this.#plan.options, ...options },
      listen: { ...this.#plan.listen, tls },
      httpPort: Number(new URL(this.url).port),
      token: TOKEN,
      volume: this.volume,
    }
    const [command, ...args] = [...under, process.execPath, PROGRAM, JSON.stringify(plan)]
    const child = spawn(command!, args, { stdio: ['ignore', 'pipe', 'pipe', 'ipc'] })
    this.#child = child
    for (const input of [child.stdout!, child.stderr!]) createInterface({ input }).on('line', this.#logged)
    await new Promise((resolve, reject) => {
      child.once('message', resolve).once('error', reject)
      child.once('exit', code => reject(new Error(`member ${this.id} has ended with ${code} before it was open`)))
    })
  }

  signal(signal: NodeJS.Signals): void {
    this.#child?.kill(signal)
  }

  async stop(signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    const child = this.#child
    if (child?.pid === undefined || child.exitCode !== null || child.signalCode !== null) return
    child.kill(signal)
    await once(child, 'exit')
  }

  /** Makes the process inject one of the faults of member.mjs. */
  suffer(fault: 'block' | 'setClock' | 'fillDisk'): void {
    this.#child!.send(fault)
  }

  async get(path: string): Promise<string> {
    const headers = { authorization: `Bearer ${TOKEN}` }
    return (await fetch(`${this.url}${path}`, { headers, signal: AbortSignal.timeout(10_000) })).text()
  }

  async health(): Promise<Health> {
    return JSON.parse(await this.get('/readyz'))
  }
}

export class Ensemble {
  readonly directory = mkdtempSync(join(tmpdir(), 'vivarium-breakdown-'))
  readonly members: Member[] = []
  /** The lines of all members, in the order of their arrival. */
  readonly log: { readonly member: number; readonly at: number; readonly line: string }[] = []
  /** Closed with the ensemble. */
  readonly clients: { close(): Promise<void> }[] = []
  list: Readonly<Record<number, string>> = {}
  proxy: ProxyNetwork | undefined
  #ports: readonly number[] = []

  async open(isProxied: boolean, startOf: (member: Member) => Start): Promise<void> {
    // After a cut, every connection continues.
    if (isProxied) this.proxy = await proxied(3, { chance: () => false })
    this.#ports = await freePorts(9)
    const ids = [1, 2, 3]
    const addressOf = (id: number) => this.proxy?.addresses[id - 1] ?? `tcp://127.0.0.1:${this.#ports[id - 1]}`
    this.list = Object.fromEntries(ids.map(id => [id, addressOf(id)]))
    this.members.push(...ids.map(id => new Member(id, this, this.#ports.slice(1 + 2 * id))))
    await Promise.all(this.members.map(member => member.start(startOf(member))))
    await this.whole()
  }

  listenOf(id: number): object {
    return this.proxy?.listen(id) ?? { port: this.#ports[id - 1] }
  }

  /** Resolves when all members are ready and connected to each other. */
  async whole(): Promise<void> {
    const isWell = async (member: Member) => {
      const { ok, causes } = await member.health()
      return ok && causes.every(({ member }) => member === undefined)
    }
    const all = async () => (await Promise.all(this.members.map(isWell))).every(Boolean)
    await eventually('all members are ready', SETTLES_MS, all)
  }

  /** The member that most recently logged that it leads. */
  get leader(): Member {
    return this.members[this.log.findLast(({ line }) => line.includes('this peer leads'))!.member - 1]!
  }

  get follower(): Member {
    return this.members.find(member => member !== this.leader)!
  }

  async close(): Promise<void> {
    await Promise.allSettled(this.clients.map(client => client.close()))
    await Promise.all(this.members.map(member => member.stop('SIGKILL')))
    await this.proxy?.close()
    rmSync(this.directory, { recursive: true, force: true })
  }
}
