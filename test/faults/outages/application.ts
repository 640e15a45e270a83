/** A client as a service uses it: it holds a lock, watches a znode and writes. It counts what it loses. */
import { setTimeout as pause } from 'node:timers/promises'
import type { Client } from '../../../lib/index.ts'
import type { Lease, Lock } from '../../../lib/recipes/index.ts'
import { machineNow } from './writer.ts'

const RETRY_MS = 20

export interface Losses {
  /** The error of each call that failed. */
  readonly calls: string[]
  sessions: number
  leases: number
}

export class Application {
  /** When it last found that its lease was valid. */
  trustedAt = 0
  /** The value of `/beat` that its watch has shown last. */
  beat: number | undefined
  readonly #name: string
  readonly #zk: Client<number>
  readonly #lock: Lock
  #lease: Lease | undefined
  #losses: Losses = { calls: [], sessions: 0, leases: 0 }

  constructor(name: string, zk: Client<number>, lock: Lock) {
    this.#name = name
    this.#zk = zk
    this.#lock = lock
    let sessions = 0
    zk.session$.subscribe(() => {
      if (sessions++ > 0) this.#losses.sessions += 1
    })
    zk.data$('/beat').subscribe(({ value }) => {
      this.beat = value
    })
  }

  /** Acquires the lock, unless the lease is still valid. */
  async hold(): Promise<void> {
    if (this.#lease?.signal.aborted === false) return
    this.#lease = await this.#lock.acquire()
    void this.#lease.lost.then(reason => reason && this.#losses.leases++)
  }

  async release(): Promise<void> {
    await this.#lease?.release()
  }

  checkLease(): void {
    // The clock comes first, since the process may be suspended between the two.
    const now = machineNow()
    if (this.#lease?.signal.aborted === false) this.trustedAt = now
  }

  /** Resolves with false if the call has failed. */
  async tryWrite(path: string, value: number): Promise<boolean> {
    try {
      await this.#zk.set(path, value)
      return true
    } catch (error) {
      this.#losses.calls.push(`${this.#name}: ${(error as { code: string }).code}`)
      return false
    }
  }

  /** Retries until the write is acknowledged. */
  async write(path: string, value: number): Promise<void> {
    while (!(await this.tryWrite(path, value))) await pause(RETRY_MS)
  }

  /** What it has lost since the last call. */
  takeLosses(): Losses {
    this.checkLease()
    const losses = this.#losses
    this.#losses = { calls: [], sessions: 0, leases: 0 }
    return losses
  }
}
