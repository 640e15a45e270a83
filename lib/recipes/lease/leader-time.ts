/**
 * The time that all processes share: the leader's wall clock, which stamps every write.
 * - Apache ZooKeeper's stamps go back with that clock.
 * - vivarium's never go back (C12). After a clock was ahead, they do not advance until the leader's clock reaches them.
 *   Meanwhile this process uses its own wall clock.
 */
import { withoutStoreWait } from '../../client/calls/recipe-calls.ts'
import { type ClientInternals, internalsOf } from '../../client/session/client-internals.ts'
import type { Clock } from '../../platform/clock.ts'
import { sharedRead } from './per-path.ts'
import { answered, sleep } from './scope.ts'
import type { AnyClient } from './znodes.ts'

/** The maximum age of a reading. Between readings, the local clock extrapolates. */
export const READING_MS_MAX = 10_000
/** A stamp this close to the local wall clock is good enough, even if it does not advance. */
const CLOSE_MS = 1000
/** Every wall clock that runs advances within this time. That of Windows may take 16 ms. */
const ADVANCES_MS = 50

/** Bounds of the current time, in ms since 1970. They are one round trip apart. */
export interface TimeBounds {
  readonly earliest: number
  readonly latest: number
  /** The time is that of this process, because the ensemble's does not advance. */
  readonly isLocal: boolean
}

interface Reading {
  readonly time: number
  readonly sentAt: number
  readonly answeredAt: number
  readonly isLocal: boolean
}

export class LeaderTime {
  readonly #zk: AnyClient
  readonly #internals: ClientInternals
  readonly #path: string
  readonly #read = sharedRead(() => this.#newReading())
  #reading: Reading | undefined

  /** @param path of a znode without data. Each reading writes it and takes its `mtime`. */
  constructor(zk: AnyClient, path: string) {
    // A reading leaves nothing that a crash could lose.
    this.#zk = withoutStoreWait(zk)
    this.#internals = internalsOf(zk)
    this.#path = path
  }

  async now(signal: AbortSignal): Promise<TimeBounds> {
    const { clock } = this.#internals
    if (this.#reading === undefined || clock.now() - this.#reading.answeredAt > READING_MS_MAX)
      this.#reading = await this.#read(signal)
    const { time, sentAt, answeredAt, isLocal } = this.#reading
    return { earliest: time + clock.now() - answeredAt, latest: time + clock.now() - sentAt, isLocal }
  }

  async #newReading(): Promise<Reading> {
    const clock: Pick<Clock, 'now'> & Partial<Clock> = this.#internals.clock
    const first = await this.#stamp()
    if (clock.wall === undefined || Math.abs(clock.wall() - first.time) <= CLOSE_MS) return first
    await sleep(this.#internals, ADVANCES_MS)
    const second = await this.#stamp()
    if (second.time !== first.time) return second
    const now = clock.now()
    return { time: clock.wall(), sentAt: now, answeredAt: now, isLocal: true }
  }

  #stamp(): Promise<Reading> {
    const { clock } = this.#internals
    return answered(this.#internals, undefined, async () => {
      const sentAt = clock.now()
      const { mtime } = await this.#zk.set(this.#path, undefined)
      return { time: mtime, sentAt, answeredAt: clock.now(), isLocal: false }
    })
  }
}
