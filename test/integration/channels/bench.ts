/**
 * What a check sees of its world: the processes 1, 2 and 3 of an application, a clock, and a tree of its own.
 * The clients of different processes use different servers. A read may therefore lag behind another process's write.
 */
import type { Client, ClientOptions } from '../../../lib/index.ts'
import type { EnsembleClock } from '../../../lib/testing/index.ts'

export type ChannelName = 'in process' | 'thread' | 'wire' | 'Apache'

export interface Bench {
  readonly channel: ChannelName
  readonly clock: EnsembleClock
  /** For timers of code that runs in a process. */
  clockOf(id: number): EnsembleClock
  /** Opens a client in a process. The bench closes it. */
  client<T = Uint8Array>(id: number, options?: ClientOptions<T>): Promise<Client<T>>

  /** Lets this much time pass. For checks in which time itself matters, such as a timeout. */
  advance(ms: number): Promise<void>
  /**
   * Lets the clients finish what they can do without waiting for a timeout. On virtual time, `virtualMs` pass. On real
   * time, the clients make a number of round trips, however long those take.
   */
  settle(virtualMs?: number): Promise<void>
  /** Waits for a condition, and fails at a deadline. */
  until(condition: () => boolean): Promise<void>
  /** Waits for a promise, and fails at a deadline. Calls of a client do not need it. */
  run<R>(work: Promise<R>): Promise<R>

  /** Cuts a process off from the ensemble. Its messages wait. The check must name the process in `faults`. */
  cut(id: number): void
  heal(): void
  /** Waits until the ensemble has expired the sessions of the processes that are cut off or killed. */
  expiry(): Promise<void>
  /** Ends a process without notifying the ensemble. Its leases end at once. The check must name it in `faults`. */
  kill(id: number): void
  restart(id: number): Promise<void>
}
