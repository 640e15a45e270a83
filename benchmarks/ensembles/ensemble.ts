/** The benchmarks' interface to an ensemble of servers on this machine, of any product. */
import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'
import { join } from 'node:path'
import { monotonicMs } from '../machine.js'
import { OWN_GROUP, owned } from '../processes.js'

/** How many servers there are. The voters come first. */
export interface Shape {
  readonly voters: number
  /** They follow and serve, and do not vote. */
  readonly observers: number
}

export const THREE_VOTERS: Shape = { voters: 3, observers: 0 }

/** The index of each server. */
export const serversOf = ({ voters, observers }: Shape): number[] => [...Array(voters + observers).keys()]

export interface Ensemble {
  /** The name and version of the program. */
  readonly program: string
  /** The addresses for clients, `127.0.0.1:port`, in the order of the servers. */
  readonly hosts: readonly string[]
  /** The process ids of the servers that run. */
  pids(): number[]
  /** The process id of one server. */
  pid(server: number): number
  /** The index of the leader. Waits until there is one that all others follow. */
  leader(): Promise<number>
  /** Sends SIGKILL. Resolves with the time of the kill, in ms of the monotonic clock. */
  kill(server: number): Promise<number>
  /** Stops a server gracefully. Resolves when it has exited, with the time of the request. */
  end(server: number): Promise<number>
  /** Starts a server again on its data, and does not wait. Returns the time, in ms of the monotonic clock. */
  start(server: number): number
  /** Starts a server again. Resolves when all servers serve. */
  restart(server: number): Promise<void>
  /** Removes the data of a server that does not run, if it can join again without them. */
  wipe?(server: number): Promise<void>
  /** The bytes that a server still refers to after a full garbage collection. */
  liveBytes(server: number): Promise<number>
  stop(): Promise<void>
}

/**
 * The addresses for clients, the leader's last. A load with few connections then meets a follower in every ensemble,
 * whichever server has won the election.
 */
export async function leaderLast(ensemble: Pick<Ensemble, 'hosts' | 'leader'>): Promise<string[]> {
  const leader = await ensemble.leader()
  return [...ensemble.hosts.filter((_, server) => server !== leader), ensemble.hosts[leader]!]
}

/** Server processes, each with its own folder and log. */
export class Servers {
  readonly #children = new Map<number, ChildProcess>()
  readonly #directory: string

  constructor(directory: string) {
    this.#directory = directory
  }

  start(server: number, command: string, args: readonly string[]): number {
    const log = openSync(this.log(server), 'a')
    const at = monotonicMs()
    const child = owned(spawn(command, args, { ...OWN_GROUP, stdio: ['ignore', log, log] }))
    closeSync(log)
    this.#children.set(server, child)
    return at
  }

  log(server: number): string {
    return join(this.#directory, `${server}.log`)
  }

  pids(): number[] {
    return [...this.#children.keys()].sort((a, b) => a - b).map(server => this.pid(server))
  }

  pid(server: number): number {
    return this.#children.get(server)!.pid!
  }

  /** Resolves when the process has ended, with the time of the signal in ms of the monotonic clock. */
  async end(server: number, signal: 'SIGTERM' | 'SIGKILL'): Promise<number> {
    const child = this.#children.get(server)!
    this.#children.delete(server)
    return ended(child, () => child.kill(signal))
  }

  async endAll(): Promise<void> {
    await Promise.all([...this.#children.keys()].map(server => this.end(server, 'SIGKILL')))
  }
}

/** Ends a process by `how`. Resolves when it has ended, with the time before, in ms of the monotonic clock. */
export async function ended(child: ChildProcess, how: () => void): Promise<number> {
  const at = monotonicMs()
  if (child.exitCode !== null || child.signalCode !== null) return at
  const gone = new Promise(resolve => child.once('exit', resolve))
  how()
  await gone
  return at
}

/** Retries every `everyMs` until there is an answer. Rejects after `timeoutMs`. */
export async function eventually<T>(ask: () => Promise<T | undefined>, timeoutMs = 60_000, everyMs = 50): Promise<T> {
  const until = performance.now() + timeoutMs
  for (;;) {
    const answer = await ask().catch(() => undefined)
    if (answer !== undefined) return answer
    if (performance.now() > until) throw new Error(`no answer within ${timeoutMs} ms`)
    await new Promise(resolve => setTimeout(resolve, everyMs))
  }
}
