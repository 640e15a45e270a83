/** The leader's wall clock, which stamps every write. It is the only clock that all processes can read. */
import { internalsOf } from '../../client/session/client-internals.js'
import { answered } from './scope.js'
import type { AnyClient } from './znodes.js'

/** The maximum age of a reading. Between readings, the local clock extrapolates. */
export const READING_MS_MAX = 10_000

/** Bounds of the current time, in ms since 1970. They are one round trip apart. */
interface TimeBounds {
  readonly earliest: number
  readonly latest: number
}

export class LeaderTime {
  readonly #zk: AnyClient
  readonly #path: string
  #reading: { readonly time: number; readonly sentAt: number; readonly answeredAt: number } | undefined

  /** @param path of a znode without data. Each reading writes it and takes its `mtime`. */
  constructor(zk: AnyClient, path: string) {
    this.#zk = zk
    this.#path = path
  }

  async now(signal: AbortSignal): Promise<TimeBounds> {
    const internals = internalsOf(this.#zk)
    const { clock } = internals
    let reading = this.#reading
    if (reading === undefined || clock.now() - reading.answeredAt > READING_MS_MAX) {
      const { mtime, sentAt } = await answered(internals, signal, async () => {
        const sentAt = clock.now()
        const { mtime } = await this.#zk.set(this.#path, undefined, { signal })
        return { mtime, sentAt }
      })
      reading = { time: mtime, sentAt, answeredAt: clock.now() }
      this.#reading = reading
    }
    const { time, sentAt, answeredAt } = reading
    return { earliest: time + clock.now() - answeredAt, latest: time + clock.now() - sentAt }
  }
}
