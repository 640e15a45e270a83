/**
 * Decides whether this peer serves reads without a leader (C15).
 * - It does so only for clients that accept it, after `readOnlyAfterMs`, and from a state without a known fault.
 * - It accepts no writes and opens only local sessions.
 * - When there is a leader again, these clients are detached and reconnect to a working ensemble.
 */
import type { Request } from '../../model/messages/request.js'
import type { ProtocolOptions } from '../protocol-options.js'

export class ReadOnlyMode {
  readonly #afterMs: number
  /** When the leader was lost. Undefined while there is one. */
  #alone: number | undefined
  /** The time without a leader was long enough when `begins` was last called. */
  #due = false
  #on = false

  constructor({ readOnlyModeEnabled, readOnlyAfterMs, tickMs }: ProtocolOptions, now: number) {
    this.#afterMs = readOnlyModeEnabled ? Math.max(readOnlyAfterMs, tickMs) : Number.POSITIVE_INFINITY
    this.#alone = now
  }

  get on(): boolean {
    return this.#on
  }

  alone(now: number): void {
    this.#alone ??= now
  }

  led(): void {
    this.#alone = undefined
    this.#due = false
    this.#on = false
  }

  /**
   * @param sound the state has no known fault.
   * @returns true when read-only mode begins.
   */
  begins(now: number, sound: boolean): boolean {
    this.#due = this.#alone !== undefined && now - this.#alone >= this.#afterMs
    const on = sound && this.#due
    const begun = on && !this.#on
    this.#on = on
    return begun
  }

  /** When to call `begins` next. */
  get nextAt(): number {
    return this.#due || this.#alone === undefined ? Number.POSITIVE_INFINITY : this.#alone + this.#afterMs
  }
}

/** Read-only mode accepts only reads and closeSession. */
export function isRefusedReadOnly({ kind }: Request, isRead: boolean): boolean {
  return !isRead && kind !== 'closeSession'
}
