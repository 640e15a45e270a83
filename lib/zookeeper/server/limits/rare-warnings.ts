/** Rate limit for warnings that clients can cause at will. Each kind is logged at most once a minute. */
import { ZooKeeperError } from '../../../model/errors.js'

export type Warn = (message: string, fields: Readonly<Record<string, unknown>>) => void

/** The message of an error, without its code. */
export function reasonIn(error: unknown): string {
  return (error as Error).message.slice(error instanceof ZooKeeperError ? error.code.length + 2 : 0)
}

const APART_MS = 60_000

interface Kind {
  untold: number
  toldAt: number
}

export class RareWarnings {
  readonly #now: () => number
  readonly #warn: Warn
  readonly #kinds = new Map<string, Kind>()

  /** @param now monotonic milliseconds */
  constructor(now: () => number, warn: Warn) {
    this.#now = now
    this.#warn = warn
  }

  /**
   * @param kind one of a fixed few, because each is remembered
   * @param fields gets the number of such warnings since the last one logged, this one included
   */
  tell(kind: string, message: string, fields: (count: number) => Readonly<Record<string, unknown>>): void {
    const known = this.#kinds.get(kind) ?? { untold: 0, toldAt: Number.NEGATIVE_INFINITY }
    this.#kinds.set(kind, known)
    known.untold += 1
    const now = this.#now()
    if (now - known.toldAt < APART_MS) return
    this.#warn(message, fields(known.untold))
    known.toldAt = now
    known.untold = 0
  }
}
