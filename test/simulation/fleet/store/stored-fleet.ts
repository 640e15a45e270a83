/** A fleet with a store on virtual time: its instances, their platform, and what a story does to them. */
import { CRASH_LOOP_MS } from '../../../../lib/host/members/crash-loops.ts'
import type { PeerOptions } from '../../../../lib/host/options/peer-options.ts'
import type { HealthCause } from '../../../../lib/model/health-causes.ts'
import { SeededRandom } from '../../../../lib/testing/seeded-random.ts'
import { Platform, type Problem, type Trace } from '../platform.ts'
import { Application } from './application.ts'
import { EarlyExpiries } from './checkers/early-expiries.ts'
import { Instance } from './instance.ts'
import { KeptWrites } from './kept-writes.ts'
import { OutsideClient } from './outside-client.ts'
import { StoreClient } from './services/store-client.ts'
import type { Setting } from './setting.ts'
import { Spans } from './spans.ts'
import { type StoreFault, VirtualStore } from './virtual-store.ts'

/** `refusing`: a firewall resets connections and refuses dials, although their target lives. */
export const cuts = ['both ways', 'inbound', 'outbound', 'refusing'] as const
type Cut = (typeof cuts)[number]

/** The defaults of `storeBackupMs` and `sessionTimeoutMaxMs`. */
export const BACKUP_MS = 5000
export const SESSION_MAX_MS = 40_000
/** Longer than the longest wait before a restoration, and autopilot's wait for an absent member after it. */
const STUCK_MS = 150_000
const LOOK_MS = 50

export class StoredFleet extends Platform {
  readonly writes = new KeptWrites(this.time, this.verdict)
  readonly setting: Setting
  readonly store: VirtualStore
  readonly application: Application
  readonly spans: Spans | undefined
  readonly outside: OutsideClient | undefined
  readonly workers: readonly StoreClient[]
  readonly instances: Instance[] = []
  /** Since when the fleet has been settled and without a fault. */
  #calmSince: number | undefined
  /** The backup has the writes from before this time. */
  #backedUpUntil = 0

  constructor(setting: Setting, trace: Trace) {
    super(setting, trace, setting.historyKept && { peer: { historyKept: setting.historyKept } })
    this.setting = setting
    this.store = new VirtualStore(this.time, new SeededRandom(setting.seed, 'store'), setting, text => this.note(text))
    this.application = new Application(this)
    this.spans = setting.workload && new Spans(this, setting.workload)
    this.workers = Array.from({ length: setting.storeClients ?? 0 }, (_, at) => new StoreClient(this, `worker${at}`))
    for (const worker of this.workers) {
      this.application.runWorker(worker)
      this.spans?.add(worker)
    }
    if (this.spans === undefined || !setting.hasClientPorts) return
    this.outside = new OutsideClient(this, setting.seed)
    this.application.runOutside(this.outside)
    this.spans.add(this.outside)
  }

  get wanted(): Instance[] {
    return this.instances.filter(({ isWanted }) => isWanted)
  }

  get leader(): Instance {
    return this.wanted.find(({ leads }) => leads)!
  }

  /** The voters beside the leader. */
  get followers(): Instance[] {
    return this.wanted.filter(({ votes, leads }) => votes && !leads)
  }

  get standbys(): Instance[] {
    return this.wanted.filter(({ votes }) => !votes)
  }

  /** An instance on a new machine, which does not run yet. */
  prepare(options: Partial<PeerOptions> = {}, node = this.#nextNode): Instance {
    const expiries = new EarlyExpiries(this.instances, this.verdict)
    const instance = new Instance(this, this.newMachine(this.writes, expiries, this.spans ?? {}), options)
    this.instances.push(instance)
    if (node !== undefined) this.store.nodes.set(instance.machine, node)
    return instance
  }

  get #nextNode(): string | undefined {
    const nodes = this.setting.nodes?.filter(node => !this.store.lostNodes.has(node))
    return nodes?.[this.instances.length % nodes.length]
  }

  nodeOf({ machine }: Instance): string | undefined {
    return this.store.nodes.get(machine)
  }

  /** The node loses its power until `heal`. Returns the instances that it had. */
  loseNode(node: string): Instance[] {
    const lost = this.wanted.filter(each => this.nodeOf(each) === node)
    this.store.lostNodes.add(node)
    for (const each of lost) each.kill(true)
    return lost
  }

  /** Starts more instances, each on a new machine. */
  add(count: number, options: Partial<PeerOptions> = {}): Instance[] {
    return Array.from({ length: count }, () => {
      const instance = this.prepare(options)
      instance.start()
      return instance
    })
  }

  /** Starts a fleet, and lets it work until a backup has its first writes. */
  async begin(count: number, options: Partial<PeerOptions> = {}): Promise<Instance[]> {
    const instances = this.add(count, options)
    await this.settle('A2')
    await this.pass(BACKUP_MS + 1000)
    return instances
  }

  async stop(instances: readonly Instance[]): Promise<void> {
    await Promise.all(instances.map(each => each.stop()))
  }

  /** No bytes pass between these instances and any other machine. The store stays in reach. */
  cutOff(...instances: readonly Instance[]): void {
    this.cut('both ways', instances)
  }

  /** The cut is of their addresses, whichever process gets them. */
  cut(how: Cut, instances: readonly Instance[]): void {
    const { network, peers } = this.ensemble
    const ids = instances.map(({ machine }) => machine.addressNumber)
    this.trouble(`${instances.join(' and ')} is cut off: ${how}`)
    for (const other of [...peers.keys()].filter(id => !ids.includes(id))) {
      for (const id of ids) {
        const block = how === 'refusing' ? 'reject' : 'block'
        if (how !== 'inbound') network[block](id, other)
        if (how !== 'outbound') network[block](other, id)
        if (how === 'refusing') network.reset(id, other, 0)
      }
    }
  }

  /** @param only the store fails for no other instance */
  failStore(fault: StoreFault, only?: Instance): void {
    this.trouble(`the store is ${fault.name || 'faulty'} for ${only ?? 'all'}`)
    this.store.faults.add((call, ...rest) => (only && call.machine !== only.machine ? undefined : fault(call, ...rest)))
  }

  /** Ends every freeze, partition and fault of the store. */
  heal(): void {
    this.note('all faults end')
    for (const each of this.instances) each.resume()
    this.ensemble.network.heal()
    this.outside?.cut.clear()
    this.store.faults.clear()
    if (this.store.lostNodes.size === 0) return
    this.store.lostNodes.clear()
    this.store.reap()
  }

  /** From a fault until the fleet has settled, a new ensemble may lack the writes that no backup had to have. */
  trouble(text: string): void {
    const now = this.time.now()
    this.note(text)
    if (now - (this.#calmSince ?? now) >= BACKUP_MS) this.#backedUpUntil = now - BACKUP_MS
    this.#calmSince = undefined
    this.writes.mayLoseFrom = this.#backedUpUntil
  }

  /** Waits until every wanted instance takes writes, and as many vote as should. */
  async settle(row: string): Promise<void> {
    await this.takeWrites(row, this.wanted)
    const tooFewVote = () => {
      const { wanted } = this
      const isOnTwoNodes = !this.setting.hasDisks && new Set(wanted.map(each => this.nodeOf(each))).size === 2
      const voters = wanted.filter(({ votes }) => votes).length
      const target = Math.min(wanted.length, isOnTwoNodes ? 2 : 3)
      return (voters < target || !wanted.some(({ leads }) => leads)) && `${voters} of ${wanted.length} instances vote`
    }
    await this.until(row, tooFewVote, STUCK_MS + (this.setting.services ? CRASH_LOOP_MS : 0))
    if (this.store.faults.size > 0) return
    this.#calmSince ??= this.time.now()
    this.writes.mayLoseFrom = Number.POSITIVE_INFINITY
  }

  /** Whether a write is acknowledged that it has sent since that time. */
  hasWritten({ machine }: Instance, since: number): boolean {
    return (this.application.lastWrite.get(machine) ?? -1) >= since
  }

  /** Waits until each of them has an acknowledged write that it has sent since this call. */
  takeWrites(row: string, instances: readonly Instance[], withinMs = STUCK_MS): Promise<void> {
    const since = this.time.now()
    const problem = () => {
      const idle = instances.find(each => !this.hasWritten(each, since))
      return idle && `${idle} takes no write within ${withinMs} ms`
    }
    return this.until(row, problem, withinMs)
  }

  /** A problem that stays for that time is a violation of the row. */
  async until(row: string, problem: Problem, withinMs = STUCK_MS): Promise<void> {
    await this.ends(problem, withinMs, LOOK_MS)
    this.check(row, problem())
  }

  /** A problem at any moment of that time is a violation of the row. */
  async never(row: string, problem: Problem, forMs: number): Promise<void> {
    for (const limit = this.time.now() + forMs; this.time.now() < limit; await this.pass(LOOK_MS))
      this.check(row, problem())
  }

  /** So many ensembles have served, one after the other. */
  hasHadEnsembles(row: string, count: number): void {
    const { length } = this.writes.ensembles
    this.check(row, length !== count && `${length} ensembles have served, not ${count}`)
  }

  /** None of these instances has lost a lease or failed. */
  areUndisturbed(row: string, instances: readonly Instance[] = this.instances): void {
    for (const each of instances) {
      this.check(row, this.application.lostLeases.includes(each.machine) && `${each} has lost a lease`)
      this.check(row, each.errors.length > 0 && `${each} has failed: ${each.errors[0]!.message}`)
    }
  }

  /** None of them serves for that time. */
  wait(row: string, instances: readonly Instance[], forMs: number): Promise<void> {
    return this.never(row, () => instances.filter(({ serves }) => serves).map(each => `${each} serves`)[0], forMs)
  }

  reports(row: string, instance: Instance, code: HealthCause['code'], withinMs: number): Promise<void> {
    return this.until(row, () => !instance.reports(code) && `${instance} does not report ${code}`, withinMs)
  }

  hasWarned(row: string, pattern: RegExp): void {
    this.check(row, !this.warnings.some(message => pattern.test(message)) && `no peer has warned ${pattern}`)
  }

  check(row: string, problem: ReturnType<Problem>): void {
    if (!problem) return
    const causes = this.wanted.flatMap(each => each.causes.map(({ code, message }) => `${each}: ${code}: ${message}`))
    this.verdict.report(row, [problem, ...causes].join('; '))
  }
}
