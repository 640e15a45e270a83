/**
 * The time at which the application's thread last ran, on its clock, in shared memory. The application writes it and
 * the peer's thread reads it, each when it is awake anyway. So an idle process sends no message.
 */
import type { ProtocolOptions } from '../core/protocol-options.ts'
import type { Clock } from '../platform/clock.ts'

/** By how much `scheduleCoarse` may be late. */
const COARSE_MS = 200

/** The leader pings twice a tick, and each pong should have a heartbeat to report, also if one comes late. */
export const [BEATS_PER_TICK, READS_PER_TICK] = [8, 4]

type HeartbeatClock = Pick<Clock, 'now' | 'schedule' | 'scheduleCoarse'>

/** Calls back once, within this share of a tick. Returns a function that cancels it. */
export function scheduleBeat(
  { clock, protocol }: { readonly clock: HeartbeatClock; readonly protocol: ProtocolOptions },
  perTick: number,
  callback: () => void,
): () => void {
  const ms = Math.ceil(Math.min(protocol.tickMs, protocol.sessionTimeoutMinMs) / perTick)
  return (ms > COARSE_MS && clock.scheduleCoarse?.(ms - COARSE_MS, callback)) || clock.schedule(ms, callback)
}

export class SharedHeartbeat {
  readonly memory: SharedArrayBuffer
  readonly #cell: BigInt64Array

  /** @param memory the buffer of the other thread's instance. */
  constructor(memory = new SharedArrayBuffer(BigInt64Array.BYTES_PER_ELEMENT)) {
    this.memory = memory
    this.#cell = new BigInt64Array(memory)
  }

  read(): number {
    return Number(Atomics.load(this.#cell, 0))
  }

  beat(now: number): void {
    Atomics.store(this.#cell, 0, BigInt(Math.floor(now)))
  }
}
