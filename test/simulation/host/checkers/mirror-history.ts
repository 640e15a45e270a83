/**
 * Checks the states of a mirror (W14).
 * - Each of its states is the whole subtree at its zxid, and none is older than the one before.
 * - It has everything that its session has been answered.
 * - In the end it is live, and current.
 * The first two need a feed. Over the wire a mirror watches and reads, and its znodes may be of neighbouring zxids.
 */
import { Subscription } from 'rxjs'
import type { Client } from '../../../../lib/client/client.ts'
import type { Mirror } from '../../../../lib/client/mirror/mirror.ts'
import type { MirrorSnapshot } from '../../../../lib/client/mirror/mirror-snapshot.ts'
import type { Codec } from '../../../../lib/client/values/codec.ts'
import { joinPath } from '../../../../lib/model/tree/path.ts'
import { Violation } from '../../checkers/violation.ts'
import type { ChannelKind } from '../host-scenario.ts'
import type { Chain } from './chain.ts'
import type { SessionHistory } from './session-history.ts'
import type { Verdict } from './verdict.ts'

/** One in this many states is compared in full, which is slow. An error in a mirror persists, so it is still found. */
const COMPARED = 5

export class MirrorHistory {
  readonly path: string
  readonly #hasFeed: boolean
  /** The feed pauses while the application's thread has too much to read. The mirror is stale meanwhile. */
  readonly #mayPause: boolean
  readonly #chain: Chain
  readonly #session: SessionHistory
  readonly #subscription = new Subscription()
  #mirror: Mirror<string> | undefined
  #last: MirrorSnapshot<string> | undefined
  /** The last state that equalled the tree while the ensemble was idle. */
  #compared: MirrorSnapshot<string> | undefined
  /** No transaction up to here is missing. */
  #completeAt = 0n
  #states = 0
  #isOver = false

  constructor(
    path: string,
    client: Client<string>,
    codec: Codec<string>,
    session: SessionHistory,
    chain: Chain,
    verdict: Verdict,
    channel: ChannelKind | undefined,
  ) {
    this.#hasFeed = channel !== 'wire'
    this.#mayPause = channel === 'thread'
    this.path = path
    this.#chain = chain
    this.#session = session
    const over = (): void => {
      this.#isOver = true
    }
    client.mirror(path, { codec, wait: false }).then(mirror => {
      this.#mirror = mirror
      this.#subscription.add(
        mirror.snapshot$.subscribe({
          next: now => verdict.guard(() => this.#next(now)),
          error: ({ code, message }) => {
            over()
            if (code !== 'SESSION_EXPIRED' && code !== 'CLOSED')
              verdict.report('W14', `${this} ends with ${code}: ${message}`)
          },
          complete: over,
        }),
      )
    }, over)
  }

  get isWatching(): boolean {
    return !this.#hasFeed && !this.#isOver
  }

  stop(): void {
    this.#isOver = true
    this.#subscription.unsubscribe()
    this.#mirror?.close()
  }

  /** Called after every answer of its session. */
  answered(): void {
    if (this.#isOver || this.#last === undefined) return
    if (this.#mayPause && this.#mirror?.state === 'stale') return
    const { lastSeen } = this.#session
    const missing = this.#missing(lastSeen)
    if (missing !== undefined)
      throw new Violation('W14', `${this} is at ${this.#last.zxid}, when its session has seen ${missing}`)
  }

  /** How it differs from the present tree. Undefined if it does not. */
  get behind(): string | undefined {
    if (this.#isOver) return undefined
    if (this.#mirror?.state !== 'live') return `it is ${this.#mirror?.state}`
    const missing = this.#missing(this.#chain.entries.at(-1)?.zxid ?? 0n)
    if (missing !== undefined) return `it lacks ${missing}`
    if (this.#hasFeed && this.#compared === this.#last) return undefined
    const wrong = this.#wrong(this.#last!, path => this.#chain.now(path))
    if (wrong === undefined) this.#compared = this.#last
    return wrong
  }

  /** The first transaction up to `zxid` that has changed the subtree after the last state. */
  #missing(zxid: bigint): bigint | undefined {
    if (!this.#hasFeed) return undefined
    const isInside = ({ path }: { readonly path: string }) => path === this.path || path.startsWith(`${this.path}/`)
    const found = this.#chain.behind(this.#completeAt).find(entry => entry.zxid <= zxid && entry.changes.some(isInside))
    if (found === undefined && zxid > this.#completeAt) this.#completeAt = zxid
    return found?.zxid
  }

  #next(now: MirrorSnapshot<string>): void {
    const { zxid } = now
    if (this.#last !== undefined && zxid < this.#last.zxid)
      throw new Violation('W14', `${this} goes back from ${this.#last.zxid} to ${zxid}`)
    this.#last = now
    if (zxid > this.#completeAt) this.#completeAt = zxid
    if (!this.#hasFeed || this.#states++ % COMPARED !== 0) return
    const wrong = this.#wrong(now, path => this.#chain.before(path, zxid))
    if (wrong !== undefined) throw new Violation('W14', `${this} at ${zxid}: ${wrong}`)
  }

  #wrong(now: MirrorSnapshot<string>, at: (path: string) => ReturnType<Chain['now']>): string | undefined {
    const expected = new Map<string, string>()
    const todo = ['']
    for (let name = todo.pop(); name !== undefined; name = todo.pop()) {
      const state = at(name === '' ? this.path : joinPath(this.path, name))
      if (state === undefined) continue
      expected.set(name, `${state.value}@${state.mzxid}`)
      for (const child of state.children) todo.push(name === '' ? child : joinPath(name, child))
    }
    for (const name of ['', ...now.keys()]) {
      const znode = now.znode(name)
      const said = znode && `${znode.value ?? ''}@${znode.stat.mzxid}`
      if (said !== expected.get(name)) return `${name} is ${said}, and was ${expected.get(name)}`
      expected.delete(name)
    }
    return expected.size === 0 ? undefined : `it lacks ${[...expected.keys()]}`
  }

  toString(): string {
    return `${this.#session.name} mirror ${this.path}`
  }
}
