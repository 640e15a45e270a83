/**
 * The members of a crash or fault test, and what they report.
 * Two things are violations: a process that ends without being killed here, and two leaders of one epoch.
 */
import type { Network } from '../harness/network.ts'
import { type BasePlan, ProcessEnsemble } from '../harness/process-ensemble.ts'
import type { Ledger } from './ledger.ts'
import type { Orders } from './member.ts'
import type { Mutant } from './mutants.ts'
import { type FromMember, type MemberConfig, type MemberState, type Pace, WRITERS } from './protocol.ts'

export type MemberNumber = number

export interface ClusterOptions {
  readonly seed: number
  readonly network: Network
  readonly pace: Pace
}

type Status = Extract<FromMember, { readonly kind: 'status' }>

/** What a process has reported. */
interface Reported {
  /** Undefined until the peer is open. */
  status?: Status
  openedAt?: bigint
  /** For each member, the last beat that a stream of this member has shown. */
  readonly seen: Map<MemberNumber, number>
}

/** An established leadership, and when its leader knew of it (nanoseconds of the machine's monotonic clock). */
export interface Established {
  readonly epoch: number
  readonly leader: MemberNumber
  readonly at: bigint
}

export class Cluster extends ProcessEnsemble<Orders, FromMember> {
  readonly counts = { snapshots: 0, truncations: 0, compactions: 0, expiredSessions: 0 }
  /** In order of arrival. */
  readonly established: Established[] = []
  /** Bytes of log that each member keeps. A change takes effect when the member restarts. */
  logBytesKept: (member: MemberNumber) => number = () => 1024 * 1024 * 1024
  readonly #options: ClusterOptions
  readonly #ledger: Ledger
  readonly #reported = new Map<MemberNumber, Reported>()
  readonly #starts = new Map<MemberNumber, number>()

  constructor(options: ClusterOptions, ledger: Ledger) {
    super(new URL('./member.ts', import.meta.url), options.network)
    this.#options = options
    this.#ledger = ledger
  }

  /** The serving leader of the latest epoch. An older leader may not know yet that it was replaced. */
  get leader(): MemberNumber | undefined {
    const leading = this.running.filter(each => {
      const status = this.status(each)
      return status?.role === 'leading' && status.serving
    })
    return leading.toSorted((a, b) => this.status(b)!.epoch - this.status(a)!.epoch)[0]
  }

  /** The last status that a running member reported. */
  status(member: MemberNumber): Status | undefined {
    return this.#reported.get(member)?.status
  }

  openedAt(member: MemberNumber): bigint | undefined {
    return this.#reported.get(member)?.openedAt
  }

  /** The writers that live in this member. */
  writersOf(member: MemberNumber): number[] {
    return Array.from({ length: WRITERS }, (_, writer) => writer).filter(
      each => (each % this.ids.length) + 1 === member,
    )
  }

  /** The last beat of `beater` that a stream at `member` has shown. */
  seen(member: MemberNumber, beater: MemberNumber): number {
    return this.#reported.get(member)?.seen.get(beater) ?? 0
  }

  start(member: MemberNumber, mutant?: Mutant): void {
    const start = (this.#starts.get(member) ?? 0) + 1
    this.#starts.set(member, start)
    const { seed, pace } = this.#options
    const config: Omit<MemberConfig, keyof BasePlan> = {
      seed,
      pace,
      start,
      writers: this.writersOf(member),
      checkpointLogBytes: 256 * 1024,
      logBytesKept: this.logBytesKept(member),
      mutant,
    }
    const reported: Reported = { seen: new Map() }
    this.#reported.set(member, reported)
    const onReport = (message: FromMember) => this.#hear(member, reported, message)
    const launched = this.launch(member, config, { onReport, answerWithinMs: 60_000 })
    void launched.ended.then(async ({ code, signal }) => {
      this.#reported.delete(member)
      if (launched.isKilled) return
      this.#ledger.violation(`member ${member} ended by itself: ${signal ?? `code ${code}`}`)
      await this.kill(member)
    })
  }

  /** Asks every member to write this value to its own beat as soon as it can. */
  beat(beat: number): void {
    // The caller waits for the beat in the streams. The member may be killed before it has answered.
    for (const id of this.running)
      this.process(id)
        .order('beat', beat)
        .catch(() => {})
  }

  /** Resolves with the live sessions when all writers have paused. */
  async pause(): Promise<ReadonlySet<bigint>> {
    return new Set((await Promise.all(this.running.map(id => this.process(id).order('pause')))).flat())
  }

  async resume(): Promise<void> {
    await Promise.all(this.running.map(id => this.process(id).order('resume')))
  }

  states(): Promise<MemberState[]> {
    return Promise.all(this.running.map(id => this.process(id).order('state')))
  }

  #hear(from: MemberNumber, member: Reported, message: FromMember): void {
    if (message.kind === 'written') this.#ledger.record(message)
    else if (message.kind === 'deleting') this.#ledger.deleting.add(message.path)
    else if (message.kind === 'violation') this.#ledger.violation(message.what)
    else if (message.kind === 'compacting') this.counts.compactions += 1
    else if (message.kind === 'expired') this.counts.expiredSessions += 1
    else if (message.kind === 'synchronized') this.counts[message.by === 'snapshot' ? 'snapshots' : 'truncations'] += 1
    else if (message.kind === 'confirmed read') this.#ledger.confirmedReads.push(message)
    else if (message.kind === 'seen') member.seen.set(message.beater, message.beat)
    else if (message.kind === 'status') {
      member.openedAt ??= message.at
      member.status = message
      if (message.role === 'leading' && message.serving) this.#establish(message.epoch, from, message.at)
    }
  }

  #establish(epoch: number, leader: MemberNumber, at: bigint): void {
    const known = this.established.find(each => each.epoch === epoch)
    if (known === undefined) this.established.push({ epoch, leader, at })
    else if (known.leader !== leader)
      this.#ledger.violation(`members ${known.leader} and ${leader} both lead epoch ${epoch}`)
  }
}
