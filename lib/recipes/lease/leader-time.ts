/** The leader's wall clock, which stamps every write. It is the one clock that all processes of a fleet can read. */
import { portsOf } from '../../client/session/client-internals.js'
import { answered } from './scope.js'
import type { AnyClient } from './znodes.js'

/** How old a reading may be. Between two readings, the process's own clock counts on. */
export const READING_MS_MAX = 10_000

/** Bounds of the present time, in ms since 1970. They lie one answer apart. */
export interface TimeBounds {
  readonly earliest: number
  readonly latest: number
}

export class LeaderTime {
  readonly #zk: AnyClient
  readonly #path: string
  #reading: { readonly time: number; readonly askedAt: number; readonly answeredAt: number } | undefined

  /** @param path of a znode without data, which is written for a reading */
  constructor(zk: AnyClient, path: string) {
    this.#zk = zk
    this.#path = path
  }

  async now(signal: AbortSignal): Promise<TimeBounds> {
    const ports = portsOf(this.#zk)
    const { clock } = ports
    let reading = this.#reading
    if (reading === undefined || clock.now() - reading.answeredAt > READING_MS_MAX) {
      const { mtime, askedAt } = await answered(ports, signal, async () => {
        const askedAt = clock.now()
        const { mtime } = await this.#zk.set(this.#path, undefined, { signal })
        return { mtime, askedAt }
      })
      reading = { time: mtime, askedAt, answeredAt: clock.now() }
      this.#reading = reading
    }
    const { time, askedAt, answeredAt } = reading
    return { earliest: time + clock.now() - answeredAt, latest: time + clock.now() - askedAt }
  }
}
