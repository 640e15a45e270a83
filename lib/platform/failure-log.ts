/** Logs the failures of the application's callbacks at a bounded rate. `times` counts those of one line. */
import { fieldOf } from '../model/errors.ts'
import { RateLimit } from '../model/rate-limit.ts'
import type { ClientClock } from './clock.ts'
import type { LogFields } from './logger.ts'

type Write = (message: string, fields: LogFields) => void

const INTERVAL_MS = 10_000
/** Each path and kind of error has its own rate limit, so that one failing job hides no other. Further ones share. */
const KINDS_MAX = 100

export class FailureLog {
  readonly #clock: Pick<ClientClock, 'now'>
  readonly #log: Write
  readonly #limit = new RateLimit<string>(INTERVAL_MS)
  readonly #kinds = new Set<string>()

  constructor(clock: Pick<ClientClock, 'now'>, log: Write) {
    this.#clock = clock
    this.#log = log
  }

  /** @param message one of a small set */
  write(message: string, fields: LogFields): void {
    const { path, error } = fields
    const [code, name] = [fieldOf(error, 'code'), fieldOf(error, 'name')]
    const kind = `${message} ${path} ${[code, name].find(each => typeof each === 'string')}`
    if (this.#kinds.size < KINDS_MAX) this.#kinds.add(kind)
    const times = this.#limit.admit(this.#clock.now(), this.#kinds.has(kind) ? kind : message)
    // A logger that prints the stack of an error leaves out its code.
    if (times > 0) this.#log(message, { ...fields, errorCode: code, times: times > 1 ? times : undefined })
  }
}
