/** The messages between `vivarium bench` and its processes. Members are numbered from 1. */
import type { Connection } from '../command.ts'
import type { Settings } from './plan.ts'

/** Ends the run with exit code 1. */
export class BenchFailed extends Error {}

export interface PeerConfig extends Settings {
  readonly hasThread: boolean
  readonly sessionTimeoutMs: number
  /** A temporary folder of the ensemble, for sockets, data and the store. */
  readonly folder: string | undefined
  readonly secret: string
  readonly port: number
}

export interface LoadConfig extends Pick<Settings, 'valueBytes'> {
  readonly members: number
  readonly callMsMax: number
}

export interface Run extends Pick<Settings, 'inFlight' | 'rate'> {
  readonly ms: number
  readonly callMsMax: number
}

export interface RunEnd {
  /** Calls that were due, and found no free place in flight until the end. */
  readonly notStarted: number
  /** Calls that were still in flight when the member gave up waiting. */
  readonly unfinished: number
  /** Of the member's process. */
  readonly cpuMs: number
  /** The share of the time in which the thread of the load was busy. */
  readonly loopBusy: number
}

/** What the command can ask of a process. */
export interface Steps {
  /** Resolves with the address of the member's transport. */
  listen(member: number, config: PeerConfig): Promise<string>
  /** Resolves when the member has a session. */
  open(member: number, addresses: readonly string[]): Promise<void>
  /** In place of `listen` and `open`: calls `start()` with the store, and resolves when the member has a session. */
  start(member: number, config: PeerConfig): Promise<void>
  /** Resolves when the member knows of so many voters. */
  awaitVoters(member: number, count: number): Promise<void>
  /** Opens sessions at a running fleet, one as each member. Resolves with the names of their first servers. */
  connect(connection: Connection, chroot: string): Promise<{ readonly names: string[]; readonly servers: number }>
  /** Resolves with a warning, if there is one. */
  setUp(member: number, load: string, config: LoadConfig): Promise<string | undefined>
  sync(member: number): Promise<void>
  run(member: number, run: Run): Promise<RunEnd>
  /** Ends the last run early, if there is one. */
  stop(member: number): Promise<RunEnd | undefined>
  tearDown(member: number): Promise<void>
  /** Undefined for a running fleet. */
  status(member: number): Promise<{ readonly role: string; readonly epoch: number } | undefined>
  /** Closes the sessions at a running fleet, and ends the process. */
  close(): Promise<void>
}

/** Since `at`, a subscriber has the write `n` of a writer, or a later one. */
export interface Seen {
  readonly kind: 'seen'
  readonly writer: number
  readonly subscriber: number
  readonly n: number
  readonly at: number
}

/** The calls of a member that have ended since its last such message. */
export interface Calls {
  readonly kind: 'calls'
  readonly member: number
  /** Two numbers for each call that has succeeded: its end by `monotonicMs`, and its latency. */
  readonly times: Float64Array
  /** The calls that an outage has failed. */
  readonly errors: readonly { readonly at: number; readonly message: string }[]
  /** Of the calls in flight. */
  readonly oldest?: { readonly n: number; readonly startedAt: number } | undefined
  /** The most resident memory that the member's process is known to have had in this time. */
  readonly rssBytes: number
}

export type ToProcess =
  { readonly kind: 'step'; readonly id: number; readonly step: keyof Steps; readonly given: readonly unknown[] } | Seen

export type FromProcess =
  | { readonly kind: 'result'; readonly id: number; readonly result: unknown }
  | { readonly kind: 'failed'; readonly id?: number | undefined; readonly message: string }
  | Calls
  | Seen
