/** The benchmarks' interface to an ensemble of servers on this machine, of any product. */
import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'
import { join } from 'node:path'
import { monotonicMs } from '../machine.ts'
import { OWN_GROUP, owned } from '../processes.ts'

/** How many servers there are. The voters come first. */
export interface Shape {
  readonly voters: number
  /** They follow and serve, and do not vote. */
  readonly observers: number
}

export const THREE_VOTERS: Shape = { voters: 3, observers: 0 }

/** The index of each server. */
export const serversOf = ({ voters, observers }: Shape): number[] => [...Array(voters + observers).keys()]

/** Where the servers of an ensemble run. */
export interface Network {
  address(server: number): string
  /** The command that starts a program in the server's network namespace, as the same process. */
  prefix(server: number): readonly string[]
}

export const LOOPBACK: Network = { address: () => '127.0.0.1', prefix: () => [] }

export interface Ensemble {
  /** The name and version of the program. */
  readonly program: string
  /** The addresses for clients, such as `127.0.0.1:2181`, in the order of the servers. */
  readonly hosts: readonly string[]
  /** The process ids of the servers that run. */
  pids(): number[]
  /** The process id of one server. */
  pid(server: number): number
  /** The index of the leader. Waits until there is one that all other running servers follow. */
  leader(): Promise<number>
  /** The epoch or term of that leader. Each election raises it. Rejects after a minute without a leader. */
  epoch(): Promise<number>
  /** Sends SIGKILL. Resolves with the time of the kill, in ms of the monotonic clock. */
  kill(server: number): Promise<number>
  /** Starts a server again on its data, and does not wait. Returns the time, in ms of the monotonic clock. */
  start(server: number): number
  /** Starts a server again. Resolves when all servers serve. */
  restart(server: number): Promise<void>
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
  readonly #network: Network

  constructor(directory: string, network: Network) {
    this.#directory = directory
    this.#network = network
  }

  start(server: number, command: string, args: readonly string[]): number {
    const log = openSync(this.log(server), 'a')
    const at = monotonicMs()
    const [first, ...rest] = [...this.#network.prefix(server), command, ...args]
    const child = owned(spawn(first!, rest, { ...OWN_GROUP, stdio: ['ignore', log, log] }))
    closeSync(log)
    this.#children.set(server, child)
    return at
  }

  log(server: number): string {
    return join(this.#directory, `${server}.log`)
  }

  running(): number[] {
    return [...this.#children.keys()].sort((a, b) => a - b)
  }

  pids(): number[] {
    return this.running().map(server => this.pid(server))
  }

  pid(server: number): number {
    return this.#children.get(server)!.pid!
  }

  /** Resolves when the process has ended, with the time of the signal in ms of the monotonic clock. */
  async kill(server: number): Promise<number> {
    const child = this.#children.get(server)!
    this.#children.delete(server)
    return ended(child, () => child.kill('SIGKILL'))
  }

  async endAll(): Promise<void> {
    await Promise.all([...this.#children.keys()].map(server => this.kill(server)))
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
    let cause: unknown
    const answer = await ask().catch(error => {
      cause = error
      return undefined
    })
    if (answer !== undefined) return answer
    if (performance.now() > until)
      throw new Error(`no answer within ${timeoutMs} ms${cause === undefined ? '' : `: ${cause}`}`)
    await new Promise(resolve => setTimeout(resolve, everyMs))
  }
}
