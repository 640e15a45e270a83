/**
 * An ensemble with default options, real hosts and clients, on virtual time. A test strikes a member, and measures
 * what the others notice. The checkers of scripts with hosts watch it.
 */
import { text } from '../../../lib/client/values/codec.ts'
import { protocolOptions } from '../../../lib/core/protocol-options.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import { isAfter } from '../../../lib/model/zxid.ts'
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import type { VirtualEnsembleOptions } from '../../../lib/testing/virtual/virtual-ensemble.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import { VirtualProcess } from '../../../lib/testing/virtual/virtual-process.ts'
import { ApplicationThread } from '../channels/application-thread.ts'
import { ClientMachine } from '../channels/client-machine.ts'
import { clientPort } from '../channels/client-ports.ts'
import { HostScript } from '../scripted/host-script.ts'
import { Application, WATCHED } from './application.ts'

export const { tickMs: TICK_MS } = protocolOptions()
/** Longer than `syncLimitTicks`, and than the default timeout of a session with its rounding. */
export const ALL_TIMEOUTS_MS = 16_000

export interface Shape {
  readonly voters: number
  readonly observers: number
}

/** The members whose applications write all the time. */
export type Writers = 'all' | 'one follower' | 'one observer' | 'none'

export interface OutageOptions extends Shape, Pick<VirtualEnsembleOptions, 'seed' | 'delayMs' | 'peer' | 'own'> {
  readonly writers: Writers
  /** The mean pause of a writer after each answer. @default 100 */
  readonly writePauseMs?: number
  /** Each member also has a client of `connect`. All clients have a lease, an ephemeral and a watch. @default false */
  readonly holds?: boolean
}

export class Outage {
  readonly script: HostScript
  readonly random: SeededRandom
  readonly applications: Application[] = []
  /** When each leader after the first began to serve. */
  readonly elections: number[] = []
  /** The members that have left a leader, or stopped leading. */
  readonly left = new Set<PeerId>()
  /** How often a leader has handed over. */
  handovers = 0
  writers: readonly Application[] = []
  readonly #options: OutageOptions

  private constructor(script: HostScript, options: OutageOptions) {
    this.script = script
    this.random = new SeededRandom(options.seed, 'outage')
    this.#options = options
  }

  /** All members serve, and the applications work. The heartbeat is at a random point of its interval. */
  static async begin(options: OutageOptions): Promise<Outage> {
    const { writers, writePauseMs, holds, peer, ...rest } = options
    const script = await HostScript.begin({
      ...rest,
      peer: { tickMs: TICK_MS, ...(holds && { clientPort }), ...peer },
      pace: (_, random) => ({ offsetMs: random.below(1_000_000), timerLateMs: () => random.between(0, 2) }),
    })
    const outage = new Outage(script, options)
    await outage.#openApplications()
    outage.#countElections()
    await script.pass(outage.random.between(0, TICK_MS / 2))
    outage.writers = outage.#chosen(writers)
    for (const writer of outage.writers) writer.keepWriting(() => outage.random.between(0, 2 * (writePauseMs ?? 100)))
    await script.pass(outage.random.between(100, 300))
    return outage
  }

  get now(): number {
    return this.script.time.now()
  }

  /** The leader of the latest epoch. */
  get leader(): VirtualPeer {
    const epochOf = ({ host }: VirtualPeer) => host!.core.status.epoch
    return this.#inRole('leading').sort((a, b) => epochOf(b) - epochOf(a))[0]!
  }
  get followers(): VirtualPeer[] {
    return this.#inRole('following')
  }
  get observers(): VirtualPeer[] {
    return this.#inRole('observing')
  }

  /** The applications of all other members. */
  beside(...struck: readonly VirtualPeer[]): Application[] {
    return this.applications.filter(({ member }) => !struck.includes(member))
  }

  /**
   * The time until each writer beside these members has the answer to a write that it makes from now on.
   * In an idle ensemble, one application makes a write now.
   */
  async msUntilWrites(...struck: readonly VirtualPeer[]): Promise<number> {
    const since = this.now
    const writers = this.beside(...struck).filter(each => this.writers.includes(each))
    if (writers.length === 0) writers.push(this.random.pick(this.beside(...struck)))
    if (!this.writers.includes(writers[0]!)) void writers[0]!.write()
    await this.script.soon('L10', 'the others write again', () => writers.every(each => each.wroteAt >= since))
    return this.now - since
  }

  /** L11: no call of these applications has failed, and they have all that they had. */
  async loseNothing(applications: readonly Application[]): Promise<void> {
    const { script } = this
    if (this.#options.holds) {
      const value = `at ${this.now}`
      const writer = applications[0]!
      script.demand('L11', `${writer.name} has its lease`, !writer.lease!.signal.aborted)
      await script.of(writer.zk.set(WATCHED, value))
      await script.soon('L11', 'every watch fires', () => applications.every(each => each.watched === value), 1000)
    }
    for (const { name, failures, lease, ephemeralPath } of applications) {
      script.equal('L11', `the failures of ${name}`, failures, [])
      if (lease === undefined) continue
      script.demand('L11', `${name} has its lease`, !lease.signal.aborted)
      script.demand('L11', `${name} has its ephemeral`, script.chain.now(ephemeralPath) !== undefined)
    }
  }

  /** Each member serves under the latest leader, and has applied all that was committed when this was called. */
  async caughtUp(withinMs: number): Promise<void> {
    const { epoch, committed } = this.leader.host!.core.status
    const isCurrent = ({ host }: VirtualPeer): boolean => {
      const { serving, applied, ...status } = host!.core.status
      return serving && status.epoch >= epoch && !isAfter(committed, applied)
    }
    await this.script.soon('L12', 'all have caught up', () => this.script.peers.every(isCurrent), withinMs)
  }

  #inRole(role: string): VirtualPeer[] {
    return this.script.ensemble.running.filter(({ host }) => host!.core.status.role === role)
  }

  #chosen(writers: Writers): Application[] {
    if (writers === 'all' || writers === 'none') return writers === 'all' ? this.applications : []
    const member = this.random.pick(writers === 'one follower' ? this.followers : this.observers)
    return this.applications.filter(each => each.member === member)
  }

  async #openApplications(): Promise<void> {
    const { script, random, applications } = this
    const { ensemble, time } = script
    const { holds, peer } = this.#options
    const open = async (member: VirtualPeer): Promise<Application[]> => {
      const embedded = await (peer?.thread ? ApplicationThread.of(member, time, random)! : member).client({
        codec: text,
      })
      const own = new Application(`embedded-${member.id}`, member, embedded, time)
      if (!holds) return [own]
      const name = `connected-${member.id}`
      const process = new VirtualProcess(time)
      const machine = new ClientMachine({
        name,
        ensemble,
        process,
        random,
        wayMs: 1,
        splitProbability: 0,
        isCut: () => false,
      })
      const connected = new Application(name, member, await machine.connect(`zk${member.id}`, { codec: text }), time)
      return [own, connected]
    }
    applications.push(...(await script.of(Promise.all(script.peers.map(open)))).flat())
    if (!holds) return
    await script.of(applications[0]!.zk.create(WATCHED, ''))
    await script.of(Promise.all(applications.map(each => each.hold())))
  }

  #countElections(): void {
    let { epoch } = this.leader.host!.core.status
    this.script.listen((peer, _input, effects) => {
      for (const effect of effects) {
        if (effect.kind === 'report' && effect.message.startsWith('back to the election: it hands over'))
          this.handovers += 1
        if (effect.kind !== 'statusChanged') continue
        const { status } = effect
        if (status.role === 'looking') this.left.add(peer)
        if (status.role !== 'leading' || !status.serving || status.epoch <= epoch) continue
        epoch = status.epoch
        this.elections.push(this.now)
      }
    })
  }
}
