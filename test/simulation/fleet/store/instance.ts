/** One instance of a service with a store, and its supervisor, which starts it again when its peer fails. */
import type { PeerOptions } from '../../../../lib/host/options/peer-options.js'
import { hasCode, ZooKeeperError } from '../../../../lib/model/errors.js'
import type { HealthCause } from '../../../../lib/model/health-causes.js'
import { votersOf } from '../../../../lib/model/members/ensemble-config.js'
import type { Timeline } from '../../../../lib/testing/virtual/timeline.js'
import type { VirtualPeer } from '../../../../lib/testing/virtual/virtual-peer.js'
import type { Verdict } from '../../host/checkers/verdict.js'
import type { Application } from './application.js'
import type { VirtualStore } from './virtual-store.js'

/** What an instance needs of its fleet. */
interface Fleet {
  readonly setting: { readonly hasDisks: boolean; readonly storeLeaseMs: number | undefined }
  readonly time: Timeline
  readonly verdict: Verdict
  readonly store: VirtualStore
  readonly application: Application
  note(text: string): void
  trouble(text: string): void
}

export const SECRET = 'the secret of the simulated fleet'
const RESTART_MS = 1000

export class Instance {
  readonly machine: VirtualPeer
  /** Further options of its next starts. */
  options: Partial<PeerOptions>
  isWanted = false
  isStopping = false
  /** Why its peer has failed, or has not opened or closed. */
  readonly errors: Error[] = []
  readonly #fleet: Fleet

  constructor(fleet: Fleet, machine: VirtualPeer, options: Partial<PeerOptions>) {
    this.#fleet = fleet
    this.machine = machine
    this.options = options
  }

  get serves(): boolean {
    return this.machine.host?.isServing() === true
  }

  get leads(): boolean {
    return this.serves && this.machine.host!.core.status.role === 'leading'
  }

  get votes(): boolean {
    const status = this.machine.host?.core.status
    return status !== undefined && !status.list.former && votersOf(status.appliedList).has(this.machine.opened!.id)
  }

  get causes(): readonly HealthCause[] {
    const { opened, waitsFor } = this.machine
    return opened?.health().causes ?? (waitsFor ? [waitsFor] : [])
  }

  reports(code: HealthCause['code']): boolean {
    return this.causes.some(cause => cause.code === code)
  }

  /** The token with which an operator can end its wait. */
  get token(): string | undefined {
    const texts = [...this.causes.map(({ next }) => next), ...this.errors.map(({ message }) => message)]
    return /VIVARIUM_RECOVER=(0x[\w-]+)/.exec(texts.join(' '))?.[1]
  }

  toString(): string {
    return `machine ${this.machine.id}`
  }

  start(): void {
    const [fleet, { machine }] = [this.#fleet, this]
    const { hasDisks, storeLeaseMs } = fleet.setting
    this.isWanted = true
    if (machine.process !== undefined) return
    fleet.note(`${this} starts`)
    const opening = machine.start({
      ...{ store: fleet.store.adapter(machine), storeSecret: SECRET, storeLeaseMs, bootstrap: { expect: 3 } },
      ...(!hasDisks && { dataDir: ':memory:' }),
      ...this.options,
    })
    const { process } = machine
    const failed = (error: Error | undefined) => {
      if (
        error !== undefined &&
        !hasCode(error, 'CLOSED') &&
        !this.isStopping &&
        (machine.process ?? process) === process
      )
        this.#failed(error)
    }
    opening.then(peer => {
      peer.status$.subscribe({ complete: () => failed(peer.status.error) })
      return fleet.application.run(machine)
    }, failed)
  }

  /** Stops it gracefully. Resolves when the process has exited. */
  async stop(): Promise<void> {
    this.isWanted = false
    if (this.isStopping) return
    this.isStopping = true
    this.#fleet.note(`${this} stops`)
    this.resume()
    await this.machine.opened?.close().catch(error => {
      this.#fleet.note(`${this}: ${error.message}`)
      this.errors.push(error)
    })
    this.#exit(false)
    this.isStopping = false
  }

  /** @param silently the machine fails too, so its connections stay open and its address does not answer */
  kill(silently = false): void {
    this.isWanted = false
    this.#fleet.trouble(`${this} is killed`)
    this.#exit(silently)
  }

  freeze(): void {
    this.#fleet.trouble(`${this} freezes`)
    this.machine.process?.pause()
  }

  resume(): void {
    this.machine.process?.resume()
  }

  #exit(silently: boolean): void {
    this.machine.crash(silently)
    this.#fleet.store.reap()
  }

  #failed(error: Error): void {
    if (!(error instanceof ZooKeeperError) || error.code === 'INTERNAL' || error.code === 'HISTORY_CONFLICT')
      this.#fleet.verdict.report('R1', `${this} has failed: ${error.stack}`)
    this.#fleet.note(`${this} has failed: ${error.message}`)
    this.errors.push(error)
    this.#exit(false)
    this.#fleet.time.after(RESTART_MS, () => this.isWanted && this.start())
  }
}
