/**
 * One seed of the first start: up to eight machines start at any time, amid crashes, pauses and partitions.
 * Discovery is late, partial, empty or fails. It keeps only the assumption of docs/internals/design.md: machine 1 is
 * in every answer that has an address.
 * - J1: all cores start with the same initial voters, and each of those has `bootstrap`.
 * - J2: when the faults end, all machines become members. Each directory has one entry, with the id of its peer.
 */
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import { at, Machines } from './machines.ts'

const FAULTS_MS = 10_000

/** 'islands': only one island after the other, and only J1. */
type Aim = 'islands'

/** Resolves with the hash of the trace. Rejects with an error that begins with the broken row. */
export function simulateFirstStart(seed: number, aim?: Aim): Promise<string> {
  return new FirstStart(seed, aim).run(aim)
}

class FirstStart {
  readonly #random: SeededRandom
  readonly #machines: Machines
  readonly #all: readonly number[]
  /** Even and odd machines do not discover each other. */
  readonly #hasIslands: boolean
  readonly #firstBootstraps: boolean
  #isCalm = false

  constructor(seed: number, aim: Aim | undefined) {
    const random = new SeededRandom(seed, 'first start')
    const expect = aim === undefined ? random.pick([1, 3, 3, 3, 5]) : 3
    this.#random = random
    this.#hasIslands = aim === undefined ? expect < 5 && random.withProbability(0.5) : aim === 'islands'
    this.#firstBootstraps = random.withProbability(0.5)
    const length = 1 + expect + (this.#hasIslands ? expect : random.below(3))
    this.#all = Array.from({ length }, (_, index) => index + 1)
    const bootstrap = expect === 1 ? ('single' as const) : { expect }
    const own = (machine: number) => ({
      join: () => this.#discover(machine),
      ...((machine > 1 || this.#firstBootstraps) && { bootstrap }),
    })
    this.#machines = new Machines(length, own, seed)
  }

  async run(aim: Aim | undefined): Promise<string> {
    const machines = this.#machines
    if (aim === 'islands' || (this.#hasIslands && this.#random.withProbability(0.6))) this.#oneIslandAfterTheOther()
    else this.#faultsAtRandom()
    await machines.time.run(FAULTS_MS, () => machines.bootstraps.size > 1)
    this.#checkBootstrap()
    if (aim === 'islands') return machines.world.traceHash
    this.#isCalm = true
    machines.world.network.heal()
    const stuck = await machines.join(...this.#all).catch((error: Error) => error)
    await machines.pass(1000)
    this.#checkBootstrap()
    if (stuck) throw new Error(`J2: ${stuck.message}`)
    this.#checkMembers()
    machines.crash(...this.#all)
    return machines.world.traceHash
  }

  async #discover(machine: number): Promise<string[]> {
    const random = this.#random
    if (this.#isCalm) return at(...this.#all)
    if (random.withProbability(0.1))
      await new Promise<void>(end => this.#machines.time.after(random.between(0, 1500), end))
    if (random.withProbability(0.05)) throw new Error('no such name')
    if (random.withProbability(0.05)) return []
    const isNear = (other: number) => !this.#hasIslands || (machine > 1 && other % 2 === machine % 2)
    return at(1, ...this.#all.filter(other => isNear(other) && random.withProbability(0.5)))
  }

  /** The even island is lost during its ballot, and machine 1 restarts. Only its disk can inform the odd island. */
  #oneIslandAfterTheOther(): void {
    const machines = this.#machines
    const even = this.#all.filter(machine => machine % 2 === 0)
    let notes = 1 + this.#random.below(4 * even.length + 6)
    machines.start(1, ...even)
    machines.onNoteSaved = () => {
      if (--notes !== 0) return
      this.#within(10, () => {
        if (this.#random.withProbability(0.5)) machines.isolate(...even)
        else machines.crash(...even)
        machines.crash(1)
        this.#within(100, () => machines.start(...this.#all.filter(machine => machine > 1 && machine % 2 === 1)))
        this.#within(this.#random.pick([100, 6000]), () => machines.start(1))
      })
    }
  }

  #faultsAtRandom(): void {
    const [machines, random] = [this.#machines, this.#random]
    const restart = (machine: number): void => {
      machines.machine(machine).crash(random.withProbability(0.3))
      this.#within(2000, () => machines.start(machine))
    }
    const pause = (machine: number): void => {
      const { process } = machines.machine(machine)
      process?.pause()
      machines.time.after(random.between(0, 6000), () => process?.resume())
    }
    const partition = (): void => {
      machines.isolate(...this.#all.filter(() => random.withProbability(0.5)))
      this.#within(7000, () => machines.world.network.heal())
    }
    const spreadMs = random.pick([1, 1, 2000, 8000])
    for (const machine of this.#all) this.#within(spreadMs, () => machines.start(machine))
    for (let left = random.below(5); left > 0; left--)
      this.#within(FAULTS_MS / 2, () => random.pick([restart, pause, partition])(random.pick(this.#all)))
    machines.onAdmitted = machine => {
      if (random.withProbability(0.3)) this.#within(1, () => restart(machine))
    }
    machines.onNoteSaved = machine => {
      if (random.withProbability(0.08)) this.#within(20, () => restart(machine))
    }
  }

  #within(ms: number, act: () => void): void {
    this.#machines.time.after(this.#random.between(0, ms), () => this.#isCalm || act())
  }

  #checkBootstrap(): void {
    const { size } = this.#machines.bootstraps
    if (size > 1) throw new Error(`J1: ${size} ensembles were bootstrapped`)
  }

  #checkMembers(): void {
    const machines = this.#machines
    if (machines.errors.size > 0) throw new Error(`J2: starts have failed: ${[...machines.errors.values()]}`)
    const { members } = machines.machine(1).host!.core.status.appliedList
    const listed = members.map(({ id, address }) => `${address}=${id}`).sort()
    const running = this.#all.map(machine => `${at(machine)}=${machines.machine(machine).opened!.id}`)
    if (`${listed}` !== `${running}`) throw new Error(`J2: the list has ${listed}, and the peers are ${running}`)
    const votes = members.some(({ address, role }) => address === at(1)[0] && role === 'participant')
    if (votes && !this.#firstBootstraps) throw new Error('J1: a peer without bootstrap is an initial voter')
  }
}
