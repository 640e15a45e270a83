/** What every simulated fleet runs on: virtual time, machines, their addresses, and the verdict of the run. */
import type { PeerId } from '../../../lib/model/ids.ts'
import type { Logger } from '../../../lib/platform/logger.ts'
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import { VirtualTime } from '../../../lib/testing/virtual/timeline.ts'
import { VirtualEnsemble, type VirtualEnsembleOptions } from '../../../lib/testing/virtual/virtual-ensemble.ts'
import type { PeerObserver, VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import { checkSteadyStep } from '../checkers/steady/steady-steps.ts'
import { Verdict } from '../host/checkers/verdict.ts'
import { machineLogger } from './machine-logger.ts'

const MACHINES = 100
/** The machine of a client from outside, which is always up. */
export const OUTSIDE = MACHINES as PeerId

export interface PlatformSetting {
  readonly seed: number
  /** Mean delays. */
  readonly networkMs: number
  readonly diskMs: number
  /** `own`: a machine keeps its address. `pool`: each process gets any free one. `new`: none is reused. */
  readonly addresses: 'own' | 'pool' | 'new'
  /** A dial to an address without a process gets no answer. Otherwise it is refused. */
  readonly freeAddressesAreSilent: boolean
}

export type Trace = ((line: string) => void) | undefined

/** A condition that does not hold yet, in words. */
export type Problem = () => string | false | undefined

/** The time in which a process of a service had an address. */
export interface Endpoint {
  readonly address: PeerId
  readonly service: object
  readonly from: number
  until: number
  /** Its machine has failed, so the address does not even refuse connections. */
  isSilent?: boolean
}

export const isOpen = ({ until }: Endpoint): boolean => until === Infinity

export class Platform {
  readonly time = new VirtualTime()
  readonly verdict = new Verdict()
  readonly ensemble: VirtualEnsemble
  readonly random: SeededRandom
  /** How often each thing has happened. */
  readonly counts = new Map<string, number>()
  /** The warnings of all machines. */
  readonly warnings: string[] = []
  protected readonly endpoints: Endpoint[] = []
  readonly #setting: PlatformSetting
  readonly #trace: Trace
  readonly #observers = new Map<PeerId, readonly PeerObserver[]>()

  constructor(
    setting: PlatformSetting,
    trace: Trace,
    options: Pick<VirtualEnsembleOptions, 'peer' | 'own' | 'trace'> = {},
  ) {
    const { seed, networkMs, diskMs } = setting
    this.#setting = setting
    this.#trace = trace
    this.random = new SeededRandom(seed, 'cluster')
    this.ensemble = new VirtualEnsemble({
      ...{ timeline: this.time, seed, voters: MACHINES, networkMs, diskMs, ...options },
      pace: (_, random) => ({ offsetMs: random.below(1_000_000), timerLateMs: () => random.between(0, 2) }),
      observer: {
        started: (id, initial) => {
          for (const each of this.#observers.get(id)!) each.started?.(id, initial)
        },
        stepped: (id, core, input, now, effects) => {
          for (const each of this.#observers.get(id)!) each.stepped?.(id, core, input, now, effects)
          this.verdict.guard(() => checkSteadyStep(id, core, input, now))
        },
      },
      logger: id => this.loggerOf(id),
    })
    const { network } = this.ensemble
    const joins = network.joins.bind(network)
    network.joins = (from, to) => joins(from, to) && (to === OUTSIDE || this.answers(from, to))
  }

  newMachine(...observers: readonly PeerObserver[]): VirtualPeer {
    const id = (this.#observers.size + 1) as PeerId
    this.#observers.set(id, observers)
    return this.ensemble.peer(id)
  }

  loggerOf(id: PeerId, failed?: (line: string) => void): Logger {
    const logger = machineLogger(id, this.time, this.#trace, failed)
    const warn: Logger['warn'] = (message, fields) => {
      this.warnings.push(message)
      logger.warn(message, fields)
    }
    return { ...logger, warn }
  }

  /** Gives the machine an address for its next process. */
  publish(machine: VirtualPeer, service: object): Endpoint {
    const taken = this.endpoints.filter(isOpen).map(({ address }): number => address)
    const pool = Array.from({ length: 2 + taken.length }, (_, index) => index + 1)
    const addresses = {
      own: () => machine.id,
      pool: () => this.random.pick(pool.filter(address => !taken.includes(address))),
      new: () => this.endpoints.length + 1,
    }
    machine.addressNumber = addresses[this.#setting.addresses]() as PeerId
    const endpoint = { address: machine.addressNumber, service, from: this.time.now(), until: Infinity }
    this.endpoints.push(endpoint)
    return endpoint
  }

  note(text: string): void {
    this.ensemble.note(text)
    this.#trace?.(`${this.time.now().toFixed(3).padStart(11)}  ${text}`)
  }

  count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1)
  }

  pass(ms: number): Promise<void> {
    return new Promise(resolve => this.time.after(ms, resolve))
  }

  /** Resolves with whether the problem has ended within that time. */
  async ends(problem: Problem, withinMs: number, everyMs = 100): Promise<boolean> {
    const limit = this.time.now() + withinMs
    while (problem() && this.time.now() < limit) await this.pass(Math.min(everyMs, limit - this.time.now()))
    return !problem()
  }

  /** Whether a dial is accepted or refused. */
  protected answers(_from: PeerId, to: PeerId): boolean {
    const last = this.endpoints.findLast(({ address }) => address === to)
    return (last !== undefined && isOpen(last)) || !(last?.isSilent || this.#setting.freeAddressesAreSilent)
  }
}
