/**
 * A bench on real time. Its tree is a chroot on a site that other checks use at the same time.
 * Only the processes in `faults` have short sessions, so a busy machine expires no other session. If such a check
 * fails after a measured stall, it says so and runs once more, with longer sessions.
 */
import { randomUUID } from 'node:crypto'
import { setTimeout as delay } from 'node:timers/promises'
import { filter, firstValueFrom } from 'rxjs'
import type { Client, ClientOptions } from '../../../../lib/index.ts'
import type { EnsembleClock } from '../../../../lib/testing/index.ts'
import { until } from '../../../support/until.ts'
import type { Bench, ChannelName } from '../bench.ts'
import type { Check } from '../suite.ts'
import type { PrivateRoute, Site } from './site.ts'
import { watchStalls } from './stalls.ts'

const REPEATED_SESSION_MS = 20_000
const LONG_SESSION_MS = 60_000
/** A canary outlives the short sessions of its process, even if their last heartbeats came later. */
const CANARY_SESSIONS = 1.5
/** On Apache ZooKeeper, six round trips must fit into half a session timeout. */
const STALL_SESSIONS_MAX = 1 / 12
const DEADLINE_MS = 60_000
/** More than the longest chain of requests in a recipe: the first `acquire` of a semaphore. */
const SETTLING_ROUNDS = 33

export async function runOnRealTime(check: Check, site: Site, shortSessionMs = site.shortSessionMs): Promise<void> {
  const routes = await site.privateRoutes(check.faults)
  const bench = new RealBench(site, new Map(check.faults.map((id, index) => [id, routes[index]!])), shortSessionMs)
  const [result] = await Promise.allSettled([
    bench.run(
      bench.open().then(() => check.run(bench)),
      2 * DEADLINE_MS,
    ),
  ])
  const stallMs = await bench.longestStall()
  await bench.close()
  if (result.status === 'fulfilled') return
  if (shortSessionMs > site.shortSessionMs || stallMs < STALL_SESSIONS_MAX * shortSessionMs) throw result.reason
  console.log(`${site.channel}: repeating "${check.name}" after a stall of ${Math.round(stallMs)} ms. ${result.reason}`)
  await runOnRealTime(check, site, REPEATED_SESSION_MS)
}

class RealBench implements Bench {
  readonly channel: ChannelName
  /** Ends the waits and timers of a check that is over. */
  readonly #closing = new AbortController()
  readonly #timers = new Set<NodeJS.Timeout>()
  readonly clock: EnsembleClock = {
    now: () => performance.now(),
    schedule: (ms, callback) => {
      const timer = setTimeout(callback, ms)
      this.#timers.add(timer)
      return () => clearTimeout(timer)
    },
  }
  /** Stops the stall monitor. Resolves with the longest stall in ms. */
  longestStall = async (): Promise<number> => 0
  readonly #shortSessionMs: number
  readonly #site: Site
  readonly #routes: ReadonlyMap<number, PrivateRoute>
  readonly #root = `/check-${randomUUID()}`
  /** Each client with its process. */
  readonly #clients = new Map<Pick<Client, 'sync' | 'exists' | 'close'>, number>()
  readonly #faults = new Map<number, 'cut' | 'killed'>()
  /** Sessions that the check does not see. The first is never cut off; the others are canaries. */
  readonly #own: Client[] = []

  constructor(site: Site, routes: ReadonlyMap<number, PrivateRoute>, shortSessionMs: number) {
    this.#shortSessionMs = shortSessionMs
    this.channel = site.channel
    this.#site = site
    this.#routes = routes
  }

  async open(): Promise<void> {
    this.#own.push(await this.#site.route(1).client({ sessionTimeoutMs: LONG_SESSION_MS }))
    await this.#own[0]!.create(this.#root)
    if (this.#routes.size > 0) this.longestStall = watchStalls(this.#own[0]!, `${this.#root}-stalls`)
    for (const [id, route] of this.#routes) {
      const canary: Client = await route.client({ sessionTimeoutMs: CANARY_SESSIONS * this.#shortSessionMs })
      this.#own.push(canary)
      await canary.create(this.#canaryPath(id), undefined, { ephemeral: true })
    }
  }

  clockOf(): EnsembleClock {
    return this.clock
  }

  async client<T>(id: number, options: ClientOptions<T> = {}): Promise<Client<T>> {
    const route = this.#routes.get(id) ?? this.#site.route(id)
    const sessionTimeoutMs = this.#routes.has(id) ? this.#shortSessionMs : LONG_SESSION_MS
    const client = await route.client({ sessionTimeoutMs, ...options, chroot: this.#root + (options.chroot ?? '') })
    this.#clients.set(client, id)
    return client
  }

  async advance(ms: number): Promise<void> {
    await delay(ms, undefined, { signal: this.#closing.signal })
  }

  async settle(): Promise<void> {
    for (let round = 0; round < SETTLING_ROUNDS; round++) {
      const reachable = [...this.#clients].filter(([, id]) => !this.#faults.has(id))
      // A read waits behind the client's own writes. A sync also brings those of other clients, and costs more.
      const trips = reachable.map(([client]) => (round % 8 === 0 ? client.sync() : client.exists('/')))
      // Clients that have ended reject. The timer paces the rounds to match the recipes' short back-offs.
      await Promise.allSettled([delay(5), ...trips])
    }
  }

  async until(condition: () => boolean): Promise<void> {
    const holds = () => {
      this.#closing.signal.throwIfAborted()
      return condition()
    }
    await until(`${condition}`, holds, DEADLINE_MS)
  }

  run<R>(work: Promise<R>, deadlineMs = DEADLINE_MS): Promise<R> {
    const late = new Error(`Not settled within ${deadlineMs} ms`)
    return new Promise((resolve, reject) => {
      work.then(resolve, reject).finally(this.clock.schedule(deadlineMs, () => reject(late)))
    })
  }

  cut(id: number): void {
    const route = this.#routes.get(id)
    if (route === undefined) throw new Error(`Add process ${id} to the faults of this check.`)
    route.cut()
    this.#faults.set(id, 'cut')
  }

  heal(): void {
    for (const [id, fault] of this.#faults) if (fault === 'cut') this.#reconnect(id)
  }

  async expiry(): Promise<void> {
    await this.#own[0]!.sync()
    for (const id of this.#faults.keys())
      await this.run(firstValueFrom(this.#own[0]!.exists$(this.#canaryPath(id)).pipe(filter(({ exists }) => !exists))))
  }

  kill(id: number): void {
    this.cut(id)
    this.#faults.set(id, 'killed')
    for (const [client, process] of this.#clients) if (process === id) void client.close()
  }

  async restart(id: number): Promise<void> {
    this.#reconnect(id)
  }

  async close(): Promise<void> {
    for (const id of this.#faults.keys()) this.#reconnect(id)
    await Promise.all([...this.#clients.keys(), ...this.#own].map(client => client.close()))
    this.#closing.abort()
    for (const timer of this.#timers) clearTimeout(timer)
    await Promise.all([...this.#routes.values()].map(route => route.release()))
  }

  #reconnect(id: number): void {
    this.#routes.get(id)!.heal()
    this.#faults.delete(id)
  }

  #canaryPath(id: number): string {
    return `${this.#root}-canary-${id}`
  }
}
