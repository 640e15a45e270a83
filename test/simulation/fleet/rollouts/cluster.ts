/** The platform below the pods: machines, addresses, and discovery like a headless service that lags. */
import type { PeerId } from '../../../../lib/model/ids.js'
import { SeededRandom } from '../../../../lib/testing/seeded-random.js'
import { VirtualTime } from '../../../../lib/testing/virtual/timeline.js'
import { VirtualEnsemble } from '../../../../lib/testing/virtual/virtual-ensemble.js'
import type { PeerObserver, VirtualPeer } from '../../../../lib/testing/virtual/virtual-peer.js'
import { addressOf } from '../../../../lib/testing/virtual/virtual-transport.js'
import { Verdict } from '../../host/checkers/verdict.js'
import { machineLogger } from '../machine-logger.js'
import type { RolloutScenario } from './rollout-scenario.js'

const MACHINES = 100
const LOOK_MS = 100

/** A condition that does not hold yet, in words. */
export type Problem = () => string | false | undefined

/** The time in which a pod of a service had an address. */
interface Endpoint {
  readonly address: PeerId
  readonly service: object
  readonly from: number
  until: number
}

export class Cluster {
  readonly time = new VirtualTime()
  readonly verdict = new Verdict()
  readonly scenario: RolloutScenario
  readonly ensemble: VirtualEnsemble
  readonly random: SeededRandom
  /** How often each thing has happened. */
  readonly counts = new Map<string, number>()
  readonly #trace: ((line: string) => void) | undefined
  readonly #observers = new Map<PeerId, PeerObserver>()
  readonly #endpoints: Endpoint[] = []
  #cutOff: readonly Endpoint[] = []

  constructor(scenario: RolloutScenario, trace: ((line: string) => void) | undefined) {
    const { seed, networkMs, diskMs, freeAddressesAreSilent } = scenario
    this.scenario = scenario
    this.random = new SeededRandom(seed, 'cluster')
    this.#trace = trace
    this.ensemble = new VirtualEnsemble({
      ...{ timeline: this.time, seed, voters: MACHINES, networkMs, diskMs },
      peer: { bootstrap: { expect: 3 }, closeTimeoutMs: 10_000 },
      pace: (_, random) => ({ offsetMs: random.below(1_000_000), timerLateMs: () => random.between(0, 2) }),
      observer: {
        started: (id, initial) => this.#observers.get(id)!.started?.(id, initial),
        stepped: (id, ...step) => this.#observers.get(id)!.stepped?.(id, ...step),
      },
      logger: id => machineLogger(id, this.time, trace),
    })
    const { network } = this.ensemble
    const joins = network.joins.bind(network)
    network.joins = (from, to) =>
      joins(from, to) && this.#isOnOneSide(from, to) && (!freeAddressesAreSilent || this.#isTaken(to))
  }

  newMachine(observer: PeerObserver): VirtualPeer {
    const id = (this.#observers.size + 1) as PeerId
    this.#observers.set(id, observer)
    return this.ensemble.peer(id)
  }

  /** Gives the machine an address, and publishes it. Returns the function that frees it. */
  publish(machine: VirtualPeer, service: object): () => void {
    const pool = Array.from({ length: 2 + this.#endpoints.filter(isOpen).length }, (_, index) => index + 1)
    const addresses = {
      own: () => machine.id,
      pool: () => this.random.pick(pool.filter(address => !this.#isTaken(address))),
      new: () => this.#endpoints.length + 1,
    }
    machine.addressNumber = addresses[this.scenario.addresses]() as PeerId
    const endpoint = { address: machine.addressNumber, service, from: this.time.now(), until: Infinity }
    this.#endpoints.push(endpoint)
    return () => {
      endpoint.until = this.time.now()
    }
  }

  /** The pods of a moment ago, ready or not, also those that stop. Without `service`, those of all services. */
  discover(service: object | undefined): string[] {
    const at = this.time.now() - this.random.between(0, this.scenario.discoveryLagMs)
    return this.#endpoints
      .filter(each => each.from <= at && at < each.until && each.service === (service ?? each.service))
      .map(({ address }) => addressOf(address))
  }

  /** No dial passes between the pods that run and those that start later. Returns the function that ends this. */
  partition(): () => void {
    this.#cutOff = this.#endpoints.filter(isOpen)
    return () => {
      this.#cutOff = []
    }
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
  async ends(problem: Problem, withinMs: number): Promise<boolean> {
    const limit = this.time.now() + withinMs
    while (problem() && this.time.now() < limit) await this.pass(LOOK_MS)
    return !problem()
  }

  /** A problem that stays is a violation of the row. */
  async until(row: string, problem: Problem): Promise<void> {
    if (!(await this.ends(problem, this.scenario.stuckMs))) this.verdict.report(row, `${problem()}`)
  }

  #isOnOneSide(one: PeerId, other: PeerId): boolean {
    const isCutOff = (address: PeerId) => this.#cutOff.some(each => each.address === address && isOpen(each))
    return isCutOff(one) === isCutOff(other)
  }

  #isTaken(address: number): boolean {
    return this.#endpoints.some(each => each.address === address && isOpen(each))
  }
}

const isOpen = ({ until }: Endpoint) => until === Infinity
