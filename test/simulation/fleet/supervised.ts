/** One instance of a service, as its supervisor sees it. It has an address for as long as its process runs. */
import type { HealthCause } from '../../../lib/model/health-causes.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import { addressOf } from '../../../lib/testing/virtual/virtual-transport.ts'
import type { Endpoint, Platform } from './platform.ts'

export abstract class Supervised {
  readonly machine: VirtualPeer
  /** The supervisor starts it again after each exit. */
  isWanted = false
  isStopping = false
  protected endpoint: Endpoint | undefined
  readonly #platform: Platform
  readonly #service: object

  constructor(platform: Platform, service: object, machine: VirtualPeer) {
    this.#platform = platform
    this.#service = service
    this.machine = machine
  }

  get address(): string {
    return addressOf(this.machine.addressNumber)
  }

  get isUp(): boolean {
    return this.endpoint !== undefined
  }

  /** What its probes report. */
  get causes(): readonly HealthCause[] {
    const { opened, waitsFor } = this.machine
    return opened?.health().causes ?? (this.isUp && waitsFor ? [waitsFor] : [])
  }

  toString(): string {
    return `machine ${this.machine.id}`
  }

  /** Runs the program of a new process. */
  protected abstract run(): void

  protected startIfDown(): void {
    if (!this.isWanted || this.isUp) return
    this.endpoint = this.#platform.publish(this.machine, this.#service)
    this.#platform.note(`${this} starts at ${this.address}`)
    this.run()
  }

  /** Frees the address. @param backOffMs is drawn only for a restart */
  protected exited(backOffMs: () => number): void {
    const { time } = this.#platform
    this.#platform.note(`${this} has exited`)
    this.endpoint!.until = time.now()
    this.endpoint = undefined
    this.isStopping = false
    if (this.isWanted) time.after(backOffMs(), () => this.startIfDown())
  }
}
