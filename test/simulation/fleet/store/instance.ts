/** One instance of a service with a store: its variables, its program, and what its supervisor does to it. */
import type { PeerOptions } from '../../../../lib/host/options/peer-options.ts'
import { hasCode, ZooKeeperError } from '../../../../lib/model/errors.ts'
import type { HealthCause } from '../../../../lib/model/health-causes.ts'
import { votersOf } from '../../../../lib/model/members/ensemble-config.ts'
import { EXIT_UPLOAD_MS, GRACE_PERIOD_MS } from '../../../../lib/model/timing.ts'
import type { StartedClient } from '../../../../lib/start/started-client.ts'
import type { Environment } from '../../../../lib/start/variables.ts'
import { SeededRandom } from '../../../../lib/testing/seeded-random.ts'
import type { VirtualNetwork } from '../../../../lib/testing/virtual/virtual-network.ts'
import type { VirtualPeer } from '../../../../lib/testing/virtual/virtual-peer.ts'
import { sasl } from '../../channels/client-ports.ts'
import type { Platform } from '../platform.ts'
import { Supervised } from '../supervised.ts'
import type { Application } from './application.ts'
import type { Setting } from './setting.ts'
import type { Spans } from './spans.ts'
import { StartedProcess } from './started-process.ts'
import type { VirtualStore } from './virtual-store.ts'
import type { Caller } from './workloads.ts'

/** What an instance needs of its fleet. */
interface Fleet extends Platform {
  readonly setting: Setting
  readonly store: VirtualStore
  readonly application: Application
  readonly spans: Spans | undefined
  trouble(text: string): void
}

export const SECRET = 'the secret of the simulated fleet'
const RESTART_MS = 1000
const STORE_URLS = { locks: 'file:///var/lib/shop', kubelet: 'kubernetes://shop', none: 's3://bucket/shop' }

export class Instance extends Supervised {
  /** Options of its next starts, which override those of the variables. */
  options: Partial<PeerOptions>
  /** The network of its next starts. */
  network: VirtualNetwork
  /** Undefined while it is down. */
  running: StartedProcess | undefined
  /** What `start()` has returned in the running process. */
  zk: StartedClient | undefined
  /** Why its peer has failed, or has not opened or closed. */
  readonly errors: Error[] = []
  readonly #fleet: Fleet
  readonly #random: SeededRandom
  readonly #onExit: (() => void)[] = []

  constructor(fleet: Fleet, machine: VirtualPeer, options: Partial<PeerOptions>) {
    super(fleet, fleet, machine)
    this.#fleet = fleet
    this.#random = new SeededRandom(fleet.setting.seed, `${this}`)
    this.options = options
    this.network = fleet.ensemble.network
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

  /** How many voters its member list has. */
  get listedVoters(): number {
    const list = this.machine.host?.core.status.appliedList
    return list === undefined ? 0 : votersOf(list).size
  }

  reports(code: HealthCause['code']): boolean {
    return this.causes.some(cause => cause.code === code)
  }

  /** The token with which an operator can end its wait. */
  get token(): string | undefined {
    const texts = [...this.causes.map(({ next }) => next), ...this.errors.map(({ message }) => message)]
    return /VIVARIUM_RECOVER=(0x[\w-]+)/.exec(texts.join(' '))?.[1]
  }

  start(): void {
    this.isWanted = true
    this.startIfDown()
  }

  /** Sends SIGTERM. Resolves when the process has exited, which it must within the grace period. */
  async stop(): Promise<void> {
    const [fleet, { running }] = [this.#fleet, this]
    this.isWanted = false
    if (running === undefined) return
    if (!this.isStopping) {
      this.isStopping = true
      fleet.note(`${this} stops`)
      this.resume()
      running.terminate()
      running.process.after(GRACE_PERIOD_MS, () => fleet.verdict.report('R3', `${this} outlasts its grace period`))
    }
    await new Promise<void>(resolve => this.#onExit.push(resolve))
  }

  /** @param silently the machine fails too, so its connections stay open and its address does not answer */
  kill(silently = false): void {
    this.isWanted = false
    this.#fleet.trouble(`${this} is killed`)
    if (this.endpoint !== undefined) this.endpoint.isSilent = silently
    this.running?.exit(silently)
  }

  /** Calls `process.exit()`. The main thread blocks while the peer's thread uploads. */
  async exit({ mayRun = false } = {}): Promise<void> {
    const { running, machine } = this
    this.isWanted = false
    this.#fleet.note(`${this} exits`)
    if (running === undefined) return
    const exited = new Promise<void>(resolve => this.#onExit.push(resolve))
    this.resume()
    running.mainThread.kill()
    // The peer's thread may end before it answers.
    running.process.after(EXIT_UPLOAD_MS + 10, () => running.exit())
    await Promise.race([machine.host?.store?.atExit({ mayRun, limitMs: EXIT_UPLOAD_MS }), exited])
    running.exit()
  }

  freeze(): void {
    this.#fleet.trouble(`${this} freezes`)
    this.running?.process.pause()
  }

  /** The main thread computes until `resume`. */
  block(): void {
    this.#fleet.trouble(`${this} blocks its event loop`)
    this.running?.mainThread.pause()
  }

  resume(): void {
    this.running?.process.resume()
    this.running?.mainThread.resume('block')
  }

  protected run(): void {
    const [fleet, { machine, options, network }] = [this.#fleet, this]
    const { time, store, setting } = fleet
    const ofMachine = setting.memberOptions?.[machine.id % setting.memberOptions.length]
    const running = new StartedProcess({
      ...{ time, store, machine, network, random: this.#random, logger: fleet.loggerOf(machine.id) },
      // `VIVARIUM_JOIN` would give this too, but it takes no virtual address.
      options: { ...(options.join && { bootstrap: { expect: 3 } }), ...ofMachine, ...options },
      choosesAddress: setting.choosesAddress,
      failed: error => this.#failed(error),
      exited: () => this.#exited(),
    })
    this.running = running
    const stopOnSignal = setting.program !== 'stays'
    const exit = () => void running.mainThread.after(0, () => running.exit())
    running.start({ env: this.#variables, stopOnSignal }).then(
      zk => {
        if (running !== this.running) return
        this.zk = zk
        if (!stopOnSignal) running.signals.on('SIGTERM', () => zk.close().then(exit, exit))
        fleet.application.run(machine, running, zk)
        fleet.spans?.add(callerIn(machine, running, zk))
      },
      error => {
        if (!(error instanceof ZooKeeperError)) fleet.verdict.fail(error)
        fleet.note(`start() of ${this} rejects: ${error.message}`)
        exit()
      },
    )
  }

  get #variables(): Environment {
    const { proof, hasDisks, storeLeaseMs, sessionTimeoutMs, hasClientPorts, services } = this.#fleet.setting
    return {
      VIVARIUM_STORE: STORE_URLS[proof],
      VIVARIUM_SECRET: SECRET,
      VIVARIUM_ADDRESS: `10.0.0.${this.machine.addressNumber}`,
      VIVARIUM_SERVICE: services?.[this.machine.id % services.length],
      VIVARIUM_NODE: proof === 'kubelet' ? undefined : this.#fleet.store.nodes.get(this.machine),
      VIVARIUM_STORE_LEASE_MS: storeLeaseMs?.toString(),
      VIVARIUM_SESSION_TIMEOUT: sessionTimeoutMs?.toString(),
      ...(this.#fleet.setting.durable === false && { VIVARIUM_DURABLE: '0' }),
      ...(hasDisks && { VIVARIUM_DATA_DIR: '/virtual' }),
      ...(hasClientPorts && { VIVARIUM_SASL: `${sasl.username}:${sasl.password}` }),
    }
  }

  #exited(): void {
    this.running = undefined
    this.zk = undefined
    this.exited(() => RESTART_MS)
    for (const resolve of this.#onExit.splice(0)) resolve()
  }

  #failed(error: Error): void {
    if (this.isStopping && hasCode(error, 'ABORTED')) return
    if (!(error instanceof ZooKeeperError) || error.code === 'INTERNAL' || error.code === 'HISTORY_CONFLICT')
      this.#fleet.verdict.report('R1', `${this} has failed: ${error.stack}`)
    this.#fleet.note(`${this} has failed: ${error.message}`)
    this.errors.push(error)
  }
}

function callerIn(home: VirtualPeer, { mainThread }: StartedProcess, zk: StartedClient): Caller {
  const closed = () => Promise.reject(new ZooKeeperError('CLOSED', 'the peer is not open'))
  return {
    ...{ name: `m${home.id}p${home.starts}`, home, process: mainThread, ready: true },
    started: async () => (zk.signal.aborted ? closed() : zk),
    open: options => (zk.peer?.status.state === 'running' ? zk.peer.client(options) : closed()),
  }
}
