/**
 * The application in each process. It creates znodes, takes turns at one lock, keeps a second one for as long as it
 * can, and holds a third that is its own. A lock has one holder, and its fences grow (A8).
 */
import type { Client } from '../../../../lib/client/client.js'
import { ZooKeeperError } from '../../../../lib/model/errors.js'
import { type Lease, Lock } from '../../../../lib/recipes/index.js'
import { SeededRandom } from '../../../../lib/testing/seeded-random.js'
import type { Timeline } from '../../../../lib/testing/virtual/timeline.js'
import type { VirtualPeer } from '../../../../lib/testing/virtual/virtual-peer.js'
import type { VirtualProcess } from '../../../../lib/testing/virtual/virtual-process.js'
import type { Verdict } from '../../host/checkers/verdict.js'
import type { KeptWrites } from './kept-writes.js'

/** What the application needs of its fleet. */
interface Fleet {
  readonly setting: { readonly seed: number }
  readonly time: Timeline
  readonly verdict: Verdict
  readonly writes: KeptWrites
  isStopping(machine: VirtualPeer): boolean
}

const WRITE_EVERY_MS = 500
const TURN_EVERY_MS = 2000
/** A process that resumes needs a few events to notice that its leases have ended. */
const RESUME_MS = 5

interface Grant {
  readonly holder: string
  readonly lease: Lease
  readonly holds: () => boolean
}

export class Application {
  /** When the last write was sent that each machine has had acknowledged. */
  readonly lastWrite = new Map<VirtualPeer, number>()
  /** The machines that have lost the lease on their own lock while they ran. */
  readonly lostLeases: VirtualPeer[] = []
  /** The last grant of each lock. */
  readonly grants = new Map<string, Grant>()
  turns = 0
  /** It keeps its leases, and changes nothing. */
  isIdle = false
  readonly #fleet: Fleet
  readonly #random: SeededRandom
  readonly #clients = new Map<VirtualPeer, Client>()
  #names = 0

  constructor(fleet: Fleet) {
    this.#fleet = fleet
    this.#random = new SeededRandom(fleet.setting.seed, 'application')
  }

  /** Runs until the peer stops. */
  async run(machine: VirtualPeer): Promise<void> {
    const { process, host } = machine
    const runs = () => process!.alive && host!.lifecycle.state === 'running' && !this.#fleet.isStopping(machine)
    const repeat = async (meanMs: number, action: () => Promise<unknown>, goesOn = runs) => {
      while (goesOn()) {
        if (!this.isIdle) await action().catch(error => this.#failed(error))
        await new Promise<void>(resolve => process!.after(this.#random.waiting(meanMs), resolve))
      }
    }
    if (process === undefined || host === undefined) return
    let zk: Client | undefined
    const connect = async () => (zk = await machine.client<Uint8Array>({ timeout: 5000, onExpiry: 'renew' }))
    await repeat(10, connect, () => zk === undefined && runs())
    if (zk === undefined) return
    this.#clients.set(machine, zk)
    const hold = (path: string) => this.hold(zk!, path, `machine ${machine.id}`, process)
    void repeat(WRITE_EVERY_MS, () => this.write(machine))
    void repeat(100, async () => (await hold('/long')).lost)
    void repeat(100, async () => {
      await (await hold(`/own-${++this.#names}`)).lost
      if (runs()) this.lostLeases.push(machine)
    })
    void repeat(TURN_EVERY_MS, async () => {
      const lease = await hold('/turn')
      this.turns += 1
      await new Promise<void>(resolve => process.after(50, resolve))
      await lease.release()
    })
  }

  /** Resolves with whether the write is acknowledged. */
  async write(machine: VirtualPeer): Promise<boolean> {
    const [zk, { host }] = [this.#clients.get(machine), machine]
    const [path, sentAt] = [`/write-${++this.#names}`, this.#fleet.time.now()]
    if (zk === undefined || host === undefined) return false
    try {
      await zk.create(path)
    } catch (error) {
      this.#failed(error)
      return false
    }
    this.#fleet.writes.acknowledge(path, host.core)
    this.lastWrite.set(machine, Math.max(sentAt, this.lastWrite.get(machine) ?? 0))
    return true
  }

  async hold(zk: Client, path: string, holder: string, process: VirtualProcess): Promise<Lease> {
    const { time, verdict } = this.#fleet
    const lease = await new Lock(zk, path, { name: 'application' }).acquire({ timeout: 60_000 })
    const isAwake = () => process.alive && !process.paused && time.now() > process.resumedAt + RESUME_MS
    const holds = () => isAwake() && !lease.signal.aborted
    const before = this.grants.get(path)
    if (!holds()) return lease
    if (before?.holds()) verdict.report('A8', `${before.holder} and ${holder} both hold ${path}`)
    if (before !== undefined && lease.fence <= before.lease.fence)
      verdict.report('A8', `${holder} has the fence ${lease.fence} of ${path}, after ${before.lease.fence}`)
    this.grants.set(path, { holder, lease, holds })
    return lease
  }

  #failed(error: unknown): void {
    if (!(error instanceof ZooKeeperError) || error.code === 'INTERNAL') this.#fleet.verdict.fail(error)
  }
}
