/**
 * An application with one client of `connect()`. It subscribes to every kind of stream, makes calls and takes a lock.
 * - No stream fails, goes back, or ends before `close()` (W10).
 * - Calls fail only with errors that a fault explains. A read shows all of the application's acknowledged writes (C4).
 * - No two applications hold the lock (K3).
 * - After `close()` every promise has settled, every stream has ended, and no timer or socket is left (R3).
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { Observable } from 'rxjs'
import type { Client } from '../../../lib/client/client.ts'
import { type Codec, json } from '../../../lib/client/values/codec.ts'
import { Lock } from '../../../lib/recipes/index.ts'
import { connect } from '../../../lib/zookeeper/client/connect.ts'
import { beatStreams, LOSSES } from './beats.ts'
import { Leftovers } from './leftovers.ts'
import type { Tally } from './tally.ts'

const CALL_MS = 3000
const PAUSE_MS = 40

export function connectTo(servers: string, sessionTimeoutMs: number): Promise<Client<number>> {
  return connect(servers, {
    codec: json as Codec<number>,
    auth: [{ scheme: 'digest', credentials: 'alice:secret' }],
    onExpiry: 'renew',
    sessionTimeoutMs,
    timeout: CALL_MS,
    connectTimeoutMs: CALL_MS,
  })
}

export class Application {
  readonly #name: string
  readonly #tally: Tally
  readonly #leftovers = new Leftovers()
  /** The beat of each stream that has not ended. */
  readonly #shown = new Map<string, number | undefined>()
  readonly #running: Promise<void>
  #zk: Client<number> | undefined
  #isClosing = false
  #written = 0

  constructor(name: string, servers: string, sessionTimeoutMs: number, tally: Tally) {
    this.#name = name
    this.#tally = tally
    this.#running = this.#leftovers.of(() => this.#run(servers, sessionTimeoutMs))
  }

  /** Describes the streams that do not show this beat. */
  behind(beat: number): string[] {
    if (this.#zk === undefined) return [`${this.#name} has no client`]
    return [...this.#shown].flatMap(([name, shown]) => (shown === beat ? [] : `${name} shows ${shown ?? 'stale'}`))
  }

  async close(): Promise<void> {
    this.#isClosing = true
    const closed = this.#leftovers.of(() => Promise.all([this.#zk?.close(), this.#running]))
    await this.#tally.watch(`close() of ${this.#name}`, closed)
    const left = [...(await this.#leftovers.end()), ...this.#shown.keys()]
    if (left.length > 0) this.#tally.violations.push(`R3: ${this.#name} leaves behind: ${left.join(', ')}`)
    this.#tally.count('clients closed')
  }

  async #run(servers: string, sessionTimeoutMs: number): Promise<void> {
    while (this.#zk === undefined && !this.#isClosing)
      this.#zk = await this.#call('connect', connectTo(servers, sessionTimeoutMs))
    const zk = this.#zk
    if (zk === undefined || this.#isClosing) return zk?.close()
    zk.session$.subscribe(() => this.#tally.count('sessions'))
    zk.state$.subscribe(state => state === 'connected' && this.#tally.count('connections'))
    for (const [kind, stream] of Object.entries(beatStreams(zk))) this.#follow(`${kind} of ${this.#name}`, stream)
    await Promise.all([this.#repeat(() => this.#writeAndRead(zk)), this.#repeat(() => this.#lock(zk))])
  }

  #follow(name: string, stream: Observable<number | undefined>): void {
    const { violations } = this.#tally
    let newest = 0
    this.#shown.set(name, undefined)
    stream.subscribe({
      next: beat => {
        if (beat !== undefined && beat < newest) violations.push(`W10: ${name} goes back from ${newest} to ${beat}`)
        newest = beat ?? newest
        this.#shown.set(name, beat)
      },
      error: error => violations.push(`W10: ${name} fails: ${error}`),
      complete: () => (this.#isClosing ? this.#shown.delete(name) : violations.push(`W10: ${name} ends`)),
    })
  }

  async #repeat(work: () => Promise<void>): Promise<void> {
    while (!this.#isClosing) await work().then(() => delay(PAUSE_MS))
  }

  async #writeAndRead(zk: Client<number>): Promise<void> {
    const path = `/${this.#name}`
    const before = this.#written
    const [stat, updated] = await Promise.all([
      this.#call(
        'exists',
        zk.exists(path).then(found => ({ version: found?.version ?? 0 })),
      ),
      this.#call(
        'update',
        zk.update(path, (count = 0) => count + 1),
        'NO_NODE',
      ),
      this.#call('create', zk.create(path, 0), 'NODE_EXISTS'),
      this.#call('sync', zk.sync()),
    ])
    if (stat !== undefined && stat.version < before)
      this.#tally.violations.push(`C4: ${this.#name} reads version ${stat.version} after it wrote ${before}`)
    this.#written = updated?.stat.version ?? before
  }

  async #lock(zk: Client<number>): Promise<void> {
    const lease = await this.#call('acquire', new Lock(zk, '/lock').acquire({ timeout: CALL_MS }), 'OPERATION_TIMEOUT')
    if (lease === undefined) return
    this.#tally.granted(this.#name, lease)
    // Only a holder that keeps the lock during a fault can keep it for too long.
    do await delay(PAUSE_MS)
    while (this.#tally.isFaulty && !lease.signal.aborted && !this.#isClosing)
    await this.#call('release', lease.release())
  }

  /** Resolves with undefined if the call fails. */
  async #call<R>(kind: string, call: Promise<R>, ...expected: string[]): Promise<R | undefined> {
    const what = `${kind} of ${this.#name}`
    this.#tally.count('calls')
    return this.#tally.watch(what, call).catch(error => {
      if (LOSSES.includes(error.code)) this.#tally.count('calls hit by a fault')
      else if (!expected.includes(error.code) && !(this.#isClosing && error.code === 'CLOSED'))
        this.#tally.violations.push(`${what} fails: ${error.stack}`)
      return undefined
    })
  }
}
