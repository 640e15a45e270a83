/**
 * Kills, restarts and partitions servers under clients of `connect()`, one fault a round.
 * - During the fault a beat is written, if that is possible. One application closes, and another one connects.
 * - After the fault every stream must show that beat, which proves that it has read again.
 * - Then it must show one more beat, which proves that it has its watch. Every earlier promise must have settled.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { Client } from '../../../lib/client/client.ts'
import { until } from '../../support/until.ts'
import { FaultRandom } from '../fault-random.ts'
import { WAIT_MS } from '../harness/member-process.ts'
import { Application, connectTo } from './application.ts'
import { writeBeat } from './beats.ts'
import { serverFaults } from './server-faults.ts'
import { IDS, type Product, prepareServers, type Servers } from './servers.ts'
import { Tally } from './tally.ts'

export interface ClientRunOptions {
  readonly product: Product
  readonly rounds: number
  readonly seed: number
  readonly say: (line: string) => void
}

const FAULT_MS_MAX = 4000
/** Short sessions often expire during a fault. Long ones move to another server. */
const SHORT_MS = 1500
const LONG_MS = 8000

export async function clientRun(options: ClientRunOptions): Promise<Tally> {
  const random = new FaultRandom(options.seed, 'clients')
  const servers = await prepareServers(options.product, random)
  const run = new ClientRun(servers, random)
  const failed = (error: Error): void => void run.tally.violations.push(error.message)
  await run.play(options).catch(failed)
  await run.close().catch(failed)
  await servers.stop()
  return run.tally
}

class ClientRun {
  readonly tally = new Tally()
  readonly #servers: Servers
  readonly #random: FaultRandom
  /** The last one is replaced in every round. The others live through all faults. */
  readonly #applications: Application[] = []
  readonly #closing: Promise<void>[] = []
  #writer: Client<number> | undefined
  #beat = 0

  constructor(servers: Servers, random: FaultRandom) {
    this.#servers = servers
    this.#random = random
  }

  async play({ rounds, say }: ClientRunOptions): Promise<void> {
    const { direct, proxied } = this.#servers
    await this.#servers.heal()
    await this.#leader()
    await until(
      'a first client',
      async () => {
        this.#writer = await connectTo(direct, LONG_MS).catch(() => undefined)
        return this.#writer !== undefined
      },
      WAIT_MS,
    )
    await this.#nextBeat()
    for (const servers of [direct, proxied, proxied]) for (const ms of [SHORT_MS, LONG_MS]) this.#open(servers, ms)
    await this.#nextBeat()
    const faults = Object.keys(serverFaults)
    for (let round = 0; round < rounds && this.tally.violations.length === 0; round++) {
      const fault = faults[round % faults.length]!
      const ms = this.#random.integer(100, FAULT_MS_MAX)
      say(`${String(round + 1).padStart(4)}  ${fault} for ${ms} ms`)
      await this.#round(fault, ms)
      this.tally.count('rounds')
    }
  }

  async close(): Promise<void> {
    const closing = [...this.#closing, ...this.#applications.map(each => each.close()), this.#writer?.close()]
    void this.tally.watch('closing all clients', Promise.all(closing))
    await this.#settled()
  }

  async #round(fault: string, ms: number): Promise<void> {
    const servers = this.#servers
    const random = this.#random
    const leader = await this.#leader()
    this.tally.isFaulty = true
    await serverFaults[fault]!(servers, { leader, follower: random.pick(IDS.filter(id => id !== leader)) })
    const firstMs = random.integer(0, ms)
    await delay(firstMs)
    const beat = this.#nextBeat()
    this.#closing.push(this.#applications.pop()!.close())
    this.#open(random.pick([servers.direct, servers.proxied]), random.pick([SHORT_MS, LONG_MS]))
    await Promise.all([beat, delay(ms - firstMs).then(() => servers.heal())])
    this.tally.isFaulty = false
    await this.#leader()
    await this.#nextBeat()
    await this.#settled()
  }

  #open(servers: string, sessionTimeoutMs: number): void {
    const name = `app-${this.#applications.length + this.#closing.length + 1}`
    this.#applications.push(new Application(name, servers, sessionTimeoutMs, this.tally))
  }

  /** Writes a beat, and waits until every stream shows it. */
  async #nextBeat(): Promise<void> {
    const beat = this.#beat++
    await until(`beat ${beat} is written`, () => writeBeat(this.#writer!, beat), WAIT_MS)
    await none(`streams show beat ${beat}`, () => this.#applications.flatMap(each => each.behind(beat)))
  }

  /** Waits for the promises that are unsettled now. */
  #settled(): Promise<void> {
    const { unsettled } = this.tally
    const earlier = [...unsettled]
    return none('promises settle', () => earlier.filter(each => unsettled.has(each)).map(({ what }) => what))
  }

  async #leader(): Promise<number> {
    let leader: number | undefined
    await until(
      'all servers serve',
      async () => {
        leader = await delay(50).then(() => this.#servers.leader())
        return leader !== undefined
      },
      WAIT_MS,
    )
    return leader!
  }
}

function none(what: string, exceptions: () => readonly string[]): Promise<void> {
  return until(
    () => `${what}: ${exceptions().join(', ')}`,
    () => exceptions().length === 0,
    WAIT_MS,
  )
}
