/**
 * The application in each process. It creates znodes, takes turns at one lock, keeps a second one for as long as it
 * can, and holds a third that is its own. A lock has one holder, and its fences grow (A8).
 */

import { withoutStoreWait } from '../../../../lib/client/calls/recipe-calls.ts'
import type { Client } from '../../../../lib/client/client.ts'
import { durable } from '../../../../lib/client/durable.ts'
import { internalsOf } from '../../../../lib/client/session/client-internals.ts'
import { hasCode, ZooKeeperError } from '../../../../lib/model/errors.ts'
import { type Lease, Lock } from '../../../../lib/recipes/index.ts'
import type { StartedClient } from '../../../../lib/start/started-client.ts'
import { SeededRandom } from '../../../../lib/testing/seeded-random.ts'
import type { VirtualPeer } from '../../../../lib/testing/virtual/virtual-peer.ts'
import type { VirtualProcess } from '../../../../lib/testing/virtual/virtual-process.ts'
import type { Platform } from '../platform.ts'
import type { KeptWrites } from './kept-writes.ts'
import type { OutsideClient } from './outside-client.ts'
import type { Setting } from './setting.ts'
import type { StartedProcess } from './started-process.ts'

/** What the application needs of its fleet. */
interface Fleet extends Platform {
  readonly setting: Setting
  readonly writes: KeptWrites
  trouble(text: string): void
}

const WRITE_EVERY_MS = 500
const TURN_EVERY_MS = 2000
/** Rare enough that most crashes still lose writes. */
const CONFIRM_EVERY_MS = 8000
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
  readonly #unconfirmed = new WeakMap<Client, string[]>()
  #names = 0

  constructor(fleet: Fleet) {
    this.#fleet = fleet
    this.#random = new SeededRandom(fleet.setting.seed, 'application')
  }

  /** Runs until the client begins to stop. */
  run(machine: VirtualPeer, running: StartedProcess, zk: StartedClient): void {
    const fleet = this.#fleet
    const process = running.mainThread
    const runs = () => process.alive && !zk.signal.aborted
    const repeat = (meanMs: number, action: () => Promise<unknown>) => this.#repeat(process, runs, meanMs, action)
    this.#clients.set(machine, zk)
    this.#unconfirmed.set(zk, [])
    const hold = (path: string) => this.hold(zk, path, `machine ${machine.id}`, process)
    void repeat(WRITE_EVERY_MS, async () => {
      if ((await this.write(machine)) || fleet.setting.program !== 'exits' || !runs()) return
      fleet.trouble(`machine ${machine.id} exits, because a write has failed`)
      fleet.count('exits')
      running.exit()
    })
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
    // The stories take disks away for good.
    if (fleet.setting.workload && !fleet.setting.hasDisks) {
      void repeat(2 * CONFIRM_EVERY_MS, () => this.#confirm(zk))
      void repeat(2 * CONFIRM_EVERY_MS, () => this.#request(zk, process))
      if (fleet.setting.durable !== false) void repeat(CONFIRM_EVERY_MS / 2, () => this.#writeAndWait(zk))
    }
    if (fleet.setting.hasClientPorts) void repeat(TURN_EVERY_MS, async () => (await hold('/outside')).release())
    if (fleet.setting.storeClients) void repeat(TURN_EVERY_MS, async () => (await hold('/job')).release())
  }

  /** A client from outside keeps a lock for as long as it can. The instances ask for it too. */
  runOutside({ name, process, open }: OutsideClient): void {
    let zk: Client | undefined
    const keep = async (): Promise<void> => {
      zk ??= await open<Uint8Array>({ sessionTimeoutMs: this.#random.pick([10_000, 40_000]), onExpiry: 'renew' })
      const lease = await this.hold(zk, '/outside', name, process)
      this.#fleet.count('leases from outside')
      await lease.lost
    }
    void this.#repeat(process, () => true, 100, keep)
  }

  /** A worker takes a lock for which the instances ask too. Some of its rests outlast its entry in the record. */
  runWorker({ name, process, open }: Pick<OutsideClient, 'name' | 'process' | 'open'>): void {
    const pass = (choices: number[]) => new Promise<void>(resolve => process.after(this.#random.pick(choices), resolve))
    let zk: Client | undefined
    const work = async (): Promise<void> => {
      zk ??= await open<Uint8Array>({ sessionTimeoutMs: this.#random.pick([10_000, 40_000]), onExpiry: 'renew' })
      const lease = await this.hold(zk, '/job', name, process)
      this.#fleet.count('leases by the store')
      await Promise.race([lease.lost, pass([50, 3000, 30_000, 30_000])])
      await lease.release()
      await pass([0, 0, 0, 1000, 33_000])
    }
    void this.#repeat(process, () => true, 100, work)
  }

  /** Resolves with whether the write is acknowledged. */
  async write(machine: VirtualPeer): Promise<boolean> {
    const zk = this.#clients.get(machine)
    const [path, sentAt] = [`/write-${++this.#names}`, this.#fleet.time.now()]
    if (zk === undefined) return false
    const { workload, hasDisks, durable = true } = this.#fleet.setting
    try {
      // The random stories take these writes as progress, also while the store is down.
      await (workload ? withoutStoreWait(zk) : zk).create(path)
    } catch (error) {
      this.#failed(error)
      return false
    }
    this.#fleet.writes.acknowledge(path)
    if (durable && !workload && !hasDisks) this.#fleet.writes.confirm([path])
    else this.#unconfirmed.get(zk)!.push(path)
    this.lastWrite.set(machine, Math.max(sentAt, this.lastWrite.get(machine) ?? 0))
    return true
  }

  async hold(zk: Client, path: string, holder: string, process: VirtualProcess): Promise<Lease> {
    const { time, verdict } = this.#fleet
    const lease = await new Lock(zk, path, { name: 'application' }).acquire({ timeout: 60_000 })
    const isAwake = () => process.alive && !process.paused && time.now() > process.resumedAt + RESUME_MS
    const { session } = internalsOf(zk)
    let isLost = lease.signal.aborted
    lease.signal.addEventListener('abort', () => (isLost = true))
    // A holder that computes or is frozen may check its lease before any event. That check would run its listeners.
    const wouldPass = () => process.alive && !isLost && session!.heldUntil > process.clock.now()
    const holds = () => (isAwake() ? !lease.signal.aborted : wouldPass())
    const before = this.grants.get(path)
    if (!holds() || this.#fleet.writes.hasFalseReport) return lease
    if (before?.holds()) verdict.report('A8', `${before.holder} and ${holder} both hold ${path}`)
    if (before !== undefined && lease.fence <= before.lease.fence)
      verdict.report('A8', `${holder} has the fence ${lease.fence} of ${path}, after ${before.lease.fence}`)
    this.grants.set(path, { holder, lease, holds })
    return lease
  }

  async #writeAndWait(zk: Client): Promise<void> {
    this.#fleet.writes.confirm([await zk.create(`/waited-${++this.#names}`)])
    this.#fleet.count('waiting writes')
  }

  async #confirm(zk: Client): Promise<void> {
    const paths = this.#unconfirmed.get(zk)!
    const { length } = paths
    await durable(zk).catch(error => {
      if (hasCode(error, 'WRITES_LOST')) paths.splice(0, length)
      throw error
    })
    this.#fleet.writes.confirm(paths.splice(0, length))
    this.#fleet.count('durable calls')
  }

  /**
   * A request that does other work after its write, so a restore and another confirmation may come between.
   * It is repeated once after a failure of the store, and then finds its znode.
   */
  async #request(zk: Client, process: VirtualProcess): Promise<void> {
    const path = `/request-${++this.#names}`
    const work = async (isRepeated: boolean): Promise<void> => {
      if (!isRepeated || !(await zk.exists(path))) await zk.create(path)
      await new Promise<void>(resolve => process.after(this.#random.pick([1, 1000, 10_000]), resolve))
    }
    await durable(zk, () => work(false)).catch(error => {
      if (!hasCode(error, 'STORE_FAILED')) throw error
      return durable(zk, () => work(true))
    })
    this.#fleet.writes.confirm([path])
    this.#fleet.count('durable calls')
  }

  async #repeat(
    process: VirtualProcess,
    goesOn: () => boolean,
    meanMs: number,
    action: () => Promise<unknown>,
  ): Promise<void> {
    while (goesOn()) {
      if (!this.isIdle) await action().catch(error => this.#failed(error))
      await new Promise<void>(resolve => process.after(this.#random.waiting(meanMs), resolve))
    }
  }

  #failed(error: unknown): void {
    if (!(error instanceof ZooKeeperError) || error.code === 'INTERNAL') this.#fleet.verdict.fail(error)
  }
}
