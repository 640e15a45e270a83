/**
 * The application in each process of a fleet: it creates znodes, and takes turns with the others at one lock.
 * No acknowledged znode may be lost, and the lock never has two holders (P2).
 */
import type { Client } from '../../../lib/client/client.ts'
import { ZooKeeperError } from '../../../lib/model/errors.ts'
import { type Lease, Lock } from '../../../lib/recipes/index.ts'
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import type { VirtualProcess } from '../../../lib/testing/virtual/virtual-process.ts'
import type { Fleet } from './fleet.ts'

export class FleetWorkload {
  readonly acknowledged: string[] = []
  grants = 0
  /** The processes whose application has not ended. */
  readonly #running = new Map<VirtualProcess, VirtualPeer>()
  stopped = false
  readonly #fleet: Fleet
  readonly #random: SeededRandom
  readonly #held = new Map<Lease, () => boolean>()
  #writes = 0

  constructor(fleet: Fleet) {
    this.#fleet = fleet
    this.#random = new SeededRandom(fleet.scenario.seed, 'workload')
    fleet.onOpened = machine => void this.#run(machine)
  }

  /** The machines whose application still runs. */
  get busy(): number[] {
    return [...this.#running].filter(([{ alive }]) => alive).map(([, { id }]) => id)
  }

  checkNothingLost(): void {
    for (const { id, opened } of this.#fleet.machines) {
      const lost = this.acknowledged.find(path => opened!.view.get(path) === undefined)
      if (lost !== undefined) this.#fleet.verdict.report('P2', `machine ${id} lacks ${lost}, which was acknowledged`)
    }
  }

  async #run(machine: VirtualPeer): Promise<void> {
    const { process, host } = machine
    if (process === undefined) return
    let zk: Client | undefined
    this.#running.set(process, machine)
    while (!this.stopped && host?.lifecycle.state === 'running') {
      try {
        zk ??= await machine.client<Uint8Array>({ sessionTimeoutMs: 2500, timeout: 3000, onExpiry: 'renew' })
        await (this.#random.withProbability(0.3) ? this.#hold(zk, process) : this.#write(zk))
      } catch (error) {
        if (!(error instanceof ZooKeeperError) || error.code === 'INTERNAL')
          this.#fleet.verdict.report('R1', `${error}`)
      }
      await this.#rest(600)
    }
    this.#running.delete(process)
  }

  async #write(zk: Client): Promise<void> {
    const path = `/write-${++this.#writes}`
    await zk.create(path, new Uint8Array(8))
    this.acknowledged.push(path)
  }

  async #hold(zk: Client, process: VirtualProcess): Promise<void> {
    const { time, verdict } = this.#fleet
    const lease = await new Lock(zk, '/lock', { name: 'application' }).acquire({ timeout: 1500 })
    // A paused process cannot be notified of its loss.
    const holds = () => !lease.signal.aborted && process.alive && !process.paused && time.now() > process.resumedAt + 5
    for (const [other, stillHolds] of this.#held)
      if (holds() && stillHolds()) verdict.report('P2', `${other.path} and ${lease.path} both hold the lock`)
    this.grants += 1
    this.#held.set(lease, holds)
    await this.#rest(400)
    this.#held.delete(lease)
    await lease.release()
  }

  #rest(meanMs: number): Promise<void> {
    return new Promise(resolve => this.#fleet.time.after(this.#random.waiting(meanMs), resolve))
  }
}
