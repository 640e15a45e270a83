/** One pod of a service that calls `Peer.open` with `join`. */
import type { PeerOptions } from '../../../../lib/host/options/peer-options.ts'
import { hasCode, ZooKeeperError } from '../../../../lib/model/errors.ts'
import { Readiness } from '../../../../lib/monitoring/readiness.ts'
import { Supervised } from '../supervised.ts'
import type { Cluster } from './cluster.ts'
import type { Generations } from './generations.ts'
import type { Writers } from './writers.ts'

/** How a process ends. After a loss of power, its connections stay open. */
export type Stop = 'close' | 'leave' | 'crash' | 'loss of power'

/** What a pod needs of its service. */
interface Service {
  readonly pods: readonly Pod[]
  readonly generations: Generations
  readonly writers: Writers
  readonly hasVolumes: boolean
  readonly sharesName: boolean
  discover(): readonly string[]
  exited(): Promise<void>
}

const BACK_OFF_MS = 5000

export class Pod extends Supervised {
  /** Further options of its next starts. */
  options: Partial<PeerOptions> = {}
  readonly #cluster: Cluster
  readonly #service: Service
  readonly #isTemporary: boolean
  #readiness = new Readiness()

  constructor(cluster: Cluster, service: Service, isTemporary: boolean) {
    super(cluster, service, cluster.newMachine(service.generations))
    this.#cluster = cluster
    this.#service = service
    this.#isTemporary = isTemporary
  }

  /** The answer of its readiness probe, if that is 503. */
  get whyNotReady(): string | undefined {
    const health = this.machine.opened?.health()
    if (this.isStopping) return `${this} stops`
    const { stayReadyWithoutQuorum } = this.#cluster.scenario
    const { ok, causes } = health
      ? this.#readiness.of(health, { stayReadyWithoutQuorum })
      : { ok: false, causes: this.causes }
    return ok ? undefined : `${this} is not ready: ${causes.map(({ message }) => message).join('; ')}`
  }

  get isSafeToStop(): boolean {
    return this.machine.opened?.health().safeToStop === true
  }

  start(afterMs = 0): void {
    this.isWanted = true
    this.#cluster.time.after(afterMs, () => this.startIfDown())
  }

  /** Resolves when the process has exited. */
  async stop(afterMs = 0, how: Stop = 'close'): Promise<void> {
    const { machine } = this
    const cluster = this.#cluster
    this.isWanted = false
    if (!this.isUp || this.isStopping) return this.#service.exited()
    this.isStopping = true
    await cluster.pass(afterMs)
    cluster.note(`${this} stops by ${how}`)
    void this.#service.writers.write(machine)
    this.#service.generations.stopsSince.set(machine.id, cluster.time.now())
    if (how === 'close' || how === 'leave') {
      await machine.opened?.[how]().catch(error => {
        if (!(error instanceof ZooKeeperError)) cluster.verdict.report('R1', error.stack)
        cluster.note(`${this}: ${error.message}`)
      })
    }
    machine.crash(how === 'loss of power')
    this.#service.generations.stopsSince.delete(machine.id)
    if (!this.#service.hasVolumes) this.wipe()
    this.exited(() => cluster.random.waiting(500))
  }

  wipe(): void {
    this.machine.disk.wipe()
    this.#service.generations.forget(this.machine.id)
  }

  protected run(): void {
    this.#readiness = new Readiness()
    if (this.#isTemporary) this.#cluster.note(`${this} is temporary`)
    this.#open()
  }

  #open(): void {
    const { kind, voters, replaceAfterMs } = this.#cluster.scenario
    let discovered: readonly string[] = []
    const options = {
      join: () => {
        discovered = this.#service.discover()
        return discovered
      },
      autopilot: { voters, replaceAfterMs, ...(this.#isTemporary && { stay: 'temporary' as const }) },
      ...(kind === 'memory' && { dataDir: ':memory:' }),
      ...this.options,
    }
    const running = this.#service.pods.filter(pod => pod !== this && pod.isUp).map(({ address }) => address)
    const hasFoundOwn = () => running.some(address => discovered.includes(address))
    this.machine.start(options).then(
      peer => peer.status$.subscribe({ complete: () => peer.status.error && this.#failed(peer.status.error) }),
      error => hasCode(error, 'CLOSED') || this.#refused(error, hasFoundOwn()),
    )
  }

  /** A peer may refuse to open if discovery shows only another ensemble. Its pod keeps the address, and tries again. */
  #refused(error: Error, hasFoundOwn: boolean): void {
    const [cluster, published] = [this.#cluster, this.endpoint]
    if (hasFoundOwn || !this.#service.sharesName || !hasCode(error, 'ENSEMBLE_MISMATCH'))
      cluster.verdict.report('P7', `${this} does not open: ${error.stack}`)
    cluster.count('refusals')
    cluster.time.after(BACK_OFF_MS, () => this.endpoint === published && !this.isStopping && this.#open())
  }

  /** A peer may ask for a restart if it has nothing to lose, or if a recovery has left it out. */
  #failed(error: Error): void {
    const { generations } = this.#service
    if (this.isStopping || this.machine.process === undefined) return
    const isEmpty = hasCode(error, 'CONNECTION_LOSS') && !generations.hasCopyAt(this.machine.id)
    const isFenced = hasCode(error, 'ENSEMBLE_MISMATCH') && generations.of(this.machine.id).history.recoveries > 0
    if (!isEmpty && !isFenced) this.#cluster.verdict.report('R1', `${this} has failed: ${error.stack}`)
    void this.stop(0, 'crash')
    this.start()
  }
}
