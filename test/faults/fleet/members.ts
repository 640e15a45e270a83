/** Starts and stops processes of member.mjs. A member's name is its data directory. The name `peers` has them all. */
import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import type { Peer, PeerOptions } from '../../../lib/index.ts'
import { HTTP_PORT, type Instance } from './instance.ts'
import { checkout, type Machine, node } from './site.ts'
import type { Trial } from './trial.ts'

export const PEER_PORT = 2888
const GRACE_MS = 30_000

export class Members {
  readonly #trial: Trial
  readonly #options: Partial<PeerOptions>
  readonly #secret = randomUUID()
  #count = 0

  constructor(trial: Trial, options: Partial<PeerOptions>) {
    this.#trial = trial
    // On a loaded machine a slow leader would hand over, or be replaced, and that would count as an election.
    this.#options = { slowLeaderMs: 0, probeTimeoutMs: 0, closeTimeoutMs: 10_000, ...options }
    trial.site.zone = name => (name === 'peers' ? [...trial.running].map(each => each.launch.machine.address) : [])
  }

  machines(count: number): Promise<Machine[]> {
    return Promise.all(Array.from({ length: count }, () => this.#trial.site.machine()))
  }

  /** Resolves when the member is ready. */
  async start(name: string, machine: Machine, own: Partial<PeerOptions> = {}): Promise<Instance> {
    const options = { ...this.#options, ...own, dataDir: join(this.#trial.directory, name) }
    const listen = { host: machine.address, port: PEER_PORT, secret: this.#secret }
    const settings = JSON.stringify({ listen, httpPort: HTTP_PORT, options })
    const command = [node, join(checkout, 'test/faults/fleet/member.mjs'), settings]
    const instance = this.#trial.start({ name, machine, command, ipc: true })
    await this.#trial.admit(instance)
    return instance
  }

  /** Starts new members on new machines, all at once. */
  async add(count: number): Promise<Instance[]> {
    const machines = await this.machines(count)
    return Promise.all(machines.map(machine => this.start(`member-${++this.#count}`, machine)))
  }

  /** Ends the processes, all at once, and takes their machines away. */
  async remove(instances: readonly Instance[], signal: NodeJS.Signals): Promise<void> {
    await Promise.all(instances.map(each => (signal === 'SIGKILL' ? each.kill() : each.stop(signal, GRACE_MS))))
    await Promise.all(instances.map(each => each.launch.machine.unplug()))
  }

  async reconfigure(instance: Instance, change: Parameters<Peer['reconfigure']>[0]): Promise<void> {
    const error = await instance.order('reconfigure', change)
    if (error !== undefined) throw new Error(error)
  }
}
