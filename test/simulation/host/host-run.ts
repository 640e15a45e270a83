/**
 * One run of a seed at the depth of hosts, codec, clients and observables:
 * - Faults happen while applications work.
 * - Everything is healed. The ensemble must make progress in bounded virtual time.
 * - The applications are quiet. Every observable must become current.
 * - Everything closes, and nothing may be left.
 */

import { PeerCore } from '../../../lib/core/peer.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import { sameDigest } from '../../../lib/model/tree/digest.ts'
import { formatZxid, sameZxid } from '../../../lib/model/zxid.ts'
import type { Logger } from '../../../lib/platform/logger.ts'
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import { VirtualTime } from '../../../lib/testing/virtual/timeline.ts'
import { VirtualEnsemble } from '../../../lib/testing/virtual/virtual-ensemble.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import type { VirtualProcess } from '../../../lib/testing/virtual/virtual-process.ts'
import { AFTERMATH_MS, leftAt, mayGiveUp, noticesSilence } from '../channels/channel-checks.ts'
import { channelOptions, channelSites } from '../channels/channel-sites.ts'
import { GIVEN_UP, Violation } from '../checkers/violation.ts'
import { Schedule } from '../faults/schedule.ts'
import type { Outcome } from '../outcome.ts'
import { Chain } from './checkers/chain.ts'
import { Counted } from './checkers/counted.ts'
import { mayBelieve, mayHold } from './checkers/given-up.ts'
import { PastStates } from './checkers/past-states.ts'
import { REAPS, Reaped } from './checkers/reaped.ts'
import { SpanHistory } from './checkers/span-history.ts'
import type { StreamHistory } from './checkers/stream-history.ts'
import { Verdict, Waits } from './checkers/verdict.ts'
import { Knowledge } from './host-call.ts'
import { HostFaults } from './host-faults.ts'
import {
  asBefore,
  type HostFaultKind,
  type HostScenario,
  type HostScenarioChange,
  hostScenarioOf,
} from './host-scenario.ts'
import { hostSites } from './host-sites.ts'
import { CALL_MS, HostWorkload } from './host-workload.ts'
import { beginNewSlab } from './new-slab.ts'
import { SessionMoves } from './session-moves.ts'
import type { Site } from './site.ts'
import { StartingClients } from './starting-clients.ts'
import { Transfers } from './transfers.ts'
import { watchForUncaught } from './uncaught.ts'

export interface HostRunResult extends Outcome<HostFaultKind> {
  readonly seed: number
  readonly calls: number
  /** The number of states that observables emitted. */
  readonly states: number
  /** How often a session continued on another attachment. */
  readonly moves: number
  /** The number of failed calls by error code. */
  readonly failed: ReadonlyMap<string, number>
}

export interface HostRunOptions {
  readonly trace?: (line: string) => void
  /** Applies a mutant. Returns a function that removes it. */
  readonly mutant?: { apply(): () => void; readonly scenario?: HostScenarioChange } | undefined
  readonly scenario?: HostScenarioChange | undefined
  /** The run is aborted after this many events. */
  readonly eventsMax?: number | undefined
}

/** How late a timer of a healthy process may be, including the interval at which deadlines are checked. */
const LATE_MS = 200
/** A second, and time for late timers. */
const REPLICA_STATE_MS = 1400
const LOOK_MS = 25
/** The metrics are read at one in this many periodic checks. */
const METRICS_EVERY = 20
/** How long a peer may take after a sleep to check its clock and run its late timers. */
const WAKES_MS = 500
/** Shortened like all other times of a run. */
const READ_ONLY_AFTER_MS = 300
/** The time for each znode of a subtree. Some dozens are read at once, with delays of some dozens of ms. */
const WALK_MS = 20
/** The time for each znode that `walk` and `deleteTree` visit: two round trips with such delays. */
const STEP_MS = 150
/** More than twice the shortest session timeout. */
const QUIET_MS = 1500

export async function hostRun(seed: number, options: HostRunOptions = {}): Promise<HostRunResult> {
  const change = options.scenario ?? (options.mutant && { ...asBefore, ...options.mutant.scenario })
  const scenario = hostScenarioOf(seed, change)
  const undo = options.mutant?.apply()
  const run = new HostRun(seed, scenario, options)
  try {
    return await run.play()
  } finally {
    undo?.()
    await run.dispose()
  }
}

class HostRun {
  /** The seed of the faults. */
  readonly #seed: number
  readonly #scenario: HostScenario
  readonly #time = new VirtualTime()
  readonly #verdict = new Verdict()
  readonly #waits = new Waits(this.#time, this.#verdict)
  readonly #knowledge = new Knowledge()
  readonly #chain: Chain
  readonly #ensemble: VirtualEnsemble
  readonly #schedule: Schedule
  readonly #moves = new SessionMoves()
  readonly #reaped: Reaped
  readonly #transfers: Transfers
  readonly #past: PastStates
  readonly #starting: StartingClients
  readonly #counted: Counted
  readonly #spans: SpanHistory | undefined
  readonly #sites: readonly Site[]
  readonly #faults: HostFaults
  readonly #workload: HostWorkload
  readonly #undo: (() => void)[] = []
  /** The number of errors that subscribers threw. RxJS reports them. */
  thrown = 0

  constructor(ofFaults: number, scenario: HostScenario, options: HostRunOptions) {
    const { trace, eventsMax = Number.POSITIVE_INFINITY } = options
    this.#seed = ofFaults
    this.#scenario = scenario
    const { seed, voters, observers, networkMs, diskMs, splitProbability, tickMs, checkpointLogBytes } = scenario
    this.#chain = new Chain({
      durable: peer => this.#ensemble.peer(peer).disk.durable,
      wrote: (value, zxid) => this.#moves.wrote(value, zxid),
      committed: entry => {
        this.#reaped.committed(entry)
        this.#transfers.committed(entry)
      },
      now: () => this.#time.now(),
    })
    this.#reaped = new Reaped(this.#chain, scenario.drift)
    this.#transfers = new Transfers(this.#chain)
    this.#past = new PastStates(this.#chain, this.#verdict, new SeededRandom(scenario.seed, 'past states'))
    const verdict = this.#verdict
    this.#starting = new StartingClients(this.#chain, verdict, new SeededRandom(seed, 'starting clients'))
    this.#counted = new Counted(this.#chain)
    this.#spans = scenario.traced ? new SpanHistory(this.#chain, verdict) : undefined
    this.#ensemble = new VirtualEnsemble({
      timeline: this.#time,
      seed,
      voters,
      observers,
      networkMs,
      diskMs,
      splitProbability,
      peer: {
        tickMs,
        probeTimeoutMs: scenario.probeTimeoutMs,
        sessionTimeoutMinMs: 400,
        sessionTimeoutMaxMs: 4000,
        finalizeWaitMs: 20,
        notificationMinMs: 20,
        notificationMaxMs: 2000,
        checkpointLogBytes,
        logEntriesKept: scenario.logEntriesKept,
        logBytesKept: scenario.logEntriesKept === 0 ? 0 : 64 * 1024 * 1024,
        diskFreeBytesMin: 1_000_000,
        outstandingMax: scenario.outstandingMax,
        ...channelOptions(scenario),
        ...(scenario.lifetimes ? REAPS : {}),
        ...(scenario.historyChanges === undefined ? {} : { historyKept: { changes: scenario.historyChanges } }),
        ...(scenario.localSessions && {
          localSessionsEnabled: true,
          localSessionsUpgradingEnabled: scenario.localSessions === 'upgraded',
          readOnlyModeEnabled: true,
        }),
      },
      protocol: { readOnlyAfterMs: READ_ONLY_AFTER_MS },
      pace: (_, random) => ({
        offsetMs: random.below(1_000_000),
        rate: 1 + random.between(-scenario.drift, scenario.drift),
        timerLateMs: () => (random.withProbability(0.02) ? random.between(0, 60) : random.between(0, 2)),
        sleeps: scenario.sleeps,
      }),
      observer: {
        started: (peer, initial) => {
          this.#counted.started(peer)
          this.#starting.started(peer, initial)
          verdict.guard(() => this.#chain.started(peer, initial))
        },
        stepped: (peer, core, input, now, effects) => {
          if (core instanceof PeerCore) this.#cores.set(peer, core)
          verdict.guard(() => this.#chain.stepped(peer, core, input, now, effects))
          this.#counted.stepped(peer, input, effects)
          if (this.#time.events > eventsMax) verdict.report(GIVEN_UP, `${eventsMax} events`)
        },
      },
      logger: peer => this.#logger(peer, trace),
      trace,
    })
    this.#schedule = new Schedule(ofFaults, scenario.kept, {
      after: (delayMs, run) => this.#time.after(delayMs, run),
      note: text => this.#note(text),
    })
    this.#sites =
      channelSites(scenario, this.#ensemble) ?? hostSites(scenario, this.#ensemble, this.#moves, this.#chain)
    this.#faults = new HostFaults(this.#ensemble, this.#sites, this.#time, scenario, this.#schedule)
    this.#workload = new HostWorkload(this.#sites, scenario, {
      ensemble: this.#ensemble,
      chain: this.#chain,
      knowledge: this.#knowledge,
      verdict,
      spans: this.#spans,
      now: () => this.#time.now(),
      expired: (site, session) => {
        if (scenario.channel !== undefined)
          verdict.guard(() => mayGiveUp(site, session, this.#wellSince, this.#time.now()))
      },
    })
    this.#chain.rules.mayNotExpire = session => this.#mayNotExpire(session)
    beginNewSlab()
    const undo = watchForUncaught(verdict, () => {
      this.thrown += 1
    })
    this.#undo.push(undo)
    if (this.#spans !== undefined) this.#undo.push(this.#spans.listen())
  }

  async play(): Promise<HostRunResult> {
    await this.#phases().catch(this.#verdict.fail)
    const { violation } = this.#verdict
    if (violation !== undefined) this.#ensemble.note(`VIOLATION ${violation.row} ${violation.message}`)
    return {
      seed: this.#seed,
      violation: violation && { ...violation, event: this.#waits.events },
      traceHash: this.#ensemble.traceHash,
      events: this.#time.events,
      virtualMs: this.#time.now(),
      commits: this.#chain.entries.length,
      answered: this.#knowledge.answered,
      calls: this.#knowledge.calls,
      states: this.#knowledge.states,
      moves: this.#moves.moves,
      failed: this.#knowledge.failed,
      faults: this.#faults.counts,
      caused: this.#schedule.caused,
    }
  }

  async dispose(): Promise<void> {
    // RxJS reports errors of subscribers by a timer of the process. This timer runs after it.
    await new Promise(resolve => setTimeout(resolve, 0))
    for (const undo of this.#undo) undo()
  }

  async #phases(): Promise<void> {
    const { durationMs, tickMs } = this.#scenario
    const waitMaxMs = 10 * 15 * tickMs
    for (const peer of this.#ensemble.peers.values()) this.#faults.start(peer)
    this.#look()
    await this.#waits.pass(durationMs)
    this.#note('heal')
    this.#faults.heal()
    const healedAt = this.#time.now()
    await this.#waits.until(
      waitMaxMs,
      () => this.#serving,
      'L1',
      () => `not all peers serve: ${this.#states()}`,
    )
    const { answered } = this.#knowledge
    const progress = (): boolean =>
      this.#knowledge.answered > answered + 20 && this.#workload.actors.every(actor => actor.attached)
    await this.#waits.until(waitMaxMs, progress, 'L2', () => `a healthy ensemble answers nothing: ${this.#states()}`)
    this.#note('quiet')
    this.#workload.quiet()
    this.#starting.quiet = true
    if (this.#scenario.startingClients)
      await this.#waits.until(
        waitMaxMs,
        () => this.#starting.waiting.length === 0,
        'C27',
        () => `${this.#starting.waiting} has not gone live`,
      )
    await this.#waits.until(
      waitMaxMs + this.#walkingMs(),
      () => this.#workload.idle,
      'L2',
      () => `calls hang: ${this.#hanging()}`,
    )
    // No application makes calls. Sessions must live on (S9), and observers must get the present state.
    await this.#waits.pass(QUIET_MS)
    // The first walk through a subtree is slow for a remote client (seed 3000840 of an older workload was slow, not
    // dead).
    await this.#waits.until(
      2 * CALL_MS + WALK_MS * [...this.#chain.ref.tree.entries()].length,
      () => this.#behind() === undefined,
      'W10',
      () => `silently dead: ${this.#behind()}`,
    )
    await this.#waits.until(
      2 * CALL_MS + 4000,
      () => this.#watchesHeld() === this.#watchesWanted,
      'W9',
      () => `peers hold ${this.#watchesHeld()} watches for ${this.#watchesWanted}`,
    )
    for (const actor of this.#workload.actors) for (const session of actor.sessions) session.atEnd()
    if (this.#scenario.channel !== undefined) await this.#stall()
    this.#note('stop')
    this.#workload.stop()
    await this.#waits.until(
      waitMaxMs,
      () => this.#workload.stopped,
      'L2',
      () => `sessions do not close: ${this.#states()}`,
    )
    if (this.#scenario.channel !== undefined) {
      // The timers of the workload run out first, and the peers notice all closed sockets.
      await this.#waits.pass(LATE_MS + Math.max(0, healedAt + AFTERMATH_MS - this.#time.now()))
      for (const site of this.#sites) leftAt(site)
    }
    const gone = (): boolean => this.#chain.ref.sessions.size === 0
    await this.#waits.until(4 * 4000, gone, 'S3', () => `${this.#chain.ref.sessions.size} sessions are left`)
    await this.#waits.until(
      waitMaxMs,
      () => this.#reaped.left === undefined,
      'L2',
      () => `${this.#reaped.left} has expired and still exists`,
    )
    await this.#waits.until(
      waitMaxMs,
      () => this.#differing() === undefined,
      'L3',
      () => `${this.#differing()}`,
    )
    this.#nothingOfClients()
    await this.#instrumentsAtRest(waitMaxMs)
    await this.#close()
  }

  /** S3: a stalled application loses its session, though its peer runs and its socket is open. */
  async #stall(): Promise<void> {
    const attached = this.#workload.actors.flatMap(({ site, session }) => (session ? { site, session } : []))
    const [first] = attached.sort((a, b) => a.session.timeoutMs - b.session.timeoutMs)
    if (first === undefined) return
    const { site, session } = first
    this.#note(`${session.name} stands still`)
    site.process!.pause()
    await this.#waits.until(
      2 * session.timeoutMs + 10 * this.#scenario.tickMs,
      () => session.facts.local !== undefined || this.#chain.closedSessions.has(session.id),
      'S3',
      () => `${session.name} is stalled, and its session stays alive`,
    )
    site.process!.resume('block')
    await this.#waits.pass(2 * WAKES_MS)
  }

  #nothingOfClients(): void {
    for (const [path] of this.#chain.ref.tree.entries())
      if ((this.#chain.now(path)?.owner ?? 0n) !== 0n) throw new Violation('S4', `${path} outlives its session`)
    for (const { id, host } of this.#ensemble.running)
      if (host!.parts.channels.size > 0)
        throw new Violation('R3', `peer ${id} still has ${host!.parts.channels.size} clients`)
  }

  /** O4, O5: no client is left. The cores may still have to detach the last ones, and to commit their requests. */
  async #instrumentsAtRest(waitMaxMs: number): Promise<void> {
    const unsettled = () => this.#ensemble.running.flatMap(({ id, host }) => this.#counted.unsettled(id, host!) ?? [])
    await this.#waits.until(
      waitMaxMs,
      () => unsettled().length === 0,
      'O4',
      () => unsettled().join('; '),
    )
    for (const { id, host } of this.#ensemble.running) await this.#counted.atRest(id, host!)
    await this.#waits.until(
      waitMaxMs,
      () => this.#spans?.open === undefined,
      'O5',
      () => `${this.#spans?.open} has not ended`,
    )
  }

  /** Closes the leader first, which hands over. */
  async #close(): Promise<void> {
    this.#note('close')
    this.#faults.stopRestarting()
    await this.#waits.pass(1000)
    const { running } = this.#ensemble
    running.sort((a, b) => Number(b.opened!.status.role === 'leading') - Number(a.opened!.status.role === 'leading'))
    for (const peer of running) {
      const process = peer.process!
      let end: unknown
      peer.opened!.close().then(
        () => {
          end = 'closed'
        },
        error => {
          end = error
        },
      )
      await this.#waits.until(
        10_000,
        () => end !== undefined,
        'R3',
        () => `peer ${peer.id} does not close: ${this.#states()}`,
      )
      if (end !== 'closed') throw new Violation('R3', `peer ${peer.id} closes with ${end}`)
      if (process.timers > 0) throw new Violation('R3', `peer ${peer.id} leaves ${process.timers} timers`)
      peer.crash(false)
    }
    for (const site of this.#sites) leftAt(site)
    this.#closed = true
    await this.#waits.pass(60_000)
    const { pending } = this.#time
    const { liveEnds } = this.#ensemble.network
    if (pending > 0 || liveEnds > 0) throw new Violation('R3', `${pending} events, ${liveEnds} ends of links are left`)
  }

  // --- periodic checks

  /** L2: no call outlives its time limit. C14: no stream claims to be current while its peer is not serving. */
  #look(): void {
    this.#verdict.guard(() => {
      const now = this.#time.now()
      for (const { site, open, streams, session, holds } of this.#workload.actors) {
        const { home, process } = site
        if (process === undefined || process.paused) continue
        if (this.#knowsLease(site) && session !== undefined && holds)
          mayHold(session, now, this.#chain, this.#scenario.drift)
        if ((home !== undefined && home.opened === undefined) || now - process.resumedAt < this.#wakesMs) continue
        for (const call of open)
          if (now - call.invokedAt > CALL_MS * (1.05 + 1.5 * this.#scenario.drift) + LATE_MS && !call.composite)
            throw new Violation('L2', `${call.kind} ${call.path} has no answer after ${now - call.invokedAt} ms`)
        if (session !== undefined) noticesSilence(site, session, streams, now)
        // A roaming application notices late.
        if (home?.opened === undefined) continue
        if (session !== undefined)
          mayBelieve(session, now - WAKES_MS, this.#chain, this.#scenario.drift, 'still counts on it')
        const serves = home.opened.status.serving
        for (const stream of streams)
          if (!serves && stream.end === undefined && stream.stale === false && this.#cutOffFor(home.id) > LOOK_MS)
            throw new Violation('C14', `${stream} claims to be current at peer ${home.id}, which is not serving`)
        for (const stream of streams) this.#getsState(stream, home, process, now)
      }
      if (!this.#faults.quiet || !this.#serving) this.#wellSince = undefined
      else this.#wellSince ??= now
      if (this.#scenario.startingClients) for (const site of this.#sites) this.#starting.look(site, now)
      const readsMetrics = ++this.#looks % METRICS_EVERY === 0
      for (const { id, opened, host, process } of this.#ensemble.running) {
        if (readsMetrics) this.#counted.look(id, host!)
        if (opened!.status.serving) this.#servedAt.set(id, now)
        if (host!.parts.znodeHistory !== undefined && !process!.paused) this.#past.ask(host!)
      }
    })
    if (this.#verdict.violation === undefined && !this.#closed) this.#time.after(LOOK_MS, () => this.#look())
  }
  readonly #servedAt = new Map<PeerId, number>()
  readonly #cores = new Map<PeerId, PeerCore>()
  /** The time since which no fault is active and all peers serve. */
  #wellSince: number | undefined
  #closed = false
  #looks = 0
  readonly #silentSince = new WeakMap<StreamHistory, number>()

  /** W19: a stream at a peer without a quorum gets the state of the replica. */
  #getsState(stream: StreamHistory, home: VirtualPeer, process: VirtualProcess, now: number): void {
    if (!stream.awaitsState || home.process!.paused || home.opened!.status.diverged) return
    const since = this.#silentSince.get(stream) ?? now
    this.#silentSince.set(stream, since)
    const runsSince = Math.max(since, process.resumedAt, home.process!.resumedAt)
    const silentMs = Math.min(now - runsSince, this.#cutOffFor(home.id))
    // A subtree is read again if the replica moves on meanwhile.
    if (silentMs > (stream.kind === 'subtree$' ? 3 : 1) * REPLICA_STATE_MS)
      throw new Violation('W19', `${stream} has no state after ${silentMs} ms without a quorum`)
  }

  /** The channel of roaming-channel.ts does not report the lease of its session. */
  #knowsLease({ home }: Site): boolean {
    return home !== undefined || this.#scenario.channel !== undefined
  }

  #cutOffFor(peer: PeerId): number {
    return this.#time.now() - (this.#servedAt.get(peer) ?? this.#time.now())
  }

  /** How long a resumed process may act on outdated knowledge. */
  get #wakesMs(): number {
    return this.#scenario.sleeps || this.#scenario.channel === 'wire' ? WAKES_MS : LATE_MS
  }

  get #serving(): boolean {
    const { running, peers } = this.#ensemble
    return running.length === peers.size && running.every(({ opened }) => opened!.status.serving)
  }

  #behind(): string | undefined {
    return this.#workload.actors.map(({ behind }) => behind).find(Boolean)
  }

  get #watchesWanted(): number {
    const { actors } = this.#workload
    // Each network client has one watch of its own, by which it learns the servers.
    const own = this.#scenario.channel === 'wire' ? actors.filter(({ attached }) => attached).length : 0
    return actors.reduce((sum, { watches }) => sum + watches, own)
  }

  #watchesHeld(): number {
    let sum = 0
    for (const { id } of this.#ensemble.running) sum += this.#cores.get(id)?.counts.watches ?? 0
    return sum
  }

  /** S9: the application has run, and the ensemble has been healthy for more than two session timeouts. */
  #mayNotExpire(id: bigint): boolean {
    const since = this.#wellSince
    const found = this.#workload.actors.find(({ site, session }) => this.#knowsLease(site) && session?.id === id)
    if (found === undefined || since === undefined) return false
    const { beganAt, timeoutMs } = found.session!
    const { process } = found.site
    if (process === undefined || process.paused) return false
    return this.#time.now() - Math.max(since, beganAt, process.resumedAt) > 2 * timeoutMs
  }

  /**
   * A walk reads znode after znode, and the walks of one client may wait for each other. Seed 1500025520 was slow, not
   * dead.
   */
  #walkingMs(): number {
    const walks = this.#workload.actors.map(({ open }) => open.filter(({ composite }) => composite).length)
    return Math.max(0, ...walks) * STEP_MS * [...this.#chain.ref.tree.entries()].length
  }

  #hanging(): string {
    const open = this.#workload.actors.flatMap(({ name, open }) => open.map(({ kind }) => `${name} ${kind}`))
    return `${open.join(', ')}; ${this.#states()}`
  }

  #differing(): string | undefined {
    const { running } = this.#ensemble
    const [first] = running
    for (const { id, host } of running) {
      const { replica } = host!.core
      const other = first!.host!.core.replica
      if (sameZxid(replica.zxid, other.zxid) && sameDigest(replica.digest, other.digest)) continue
      return `peers ${first!.id} and ${id} differ at ${formatZxid(other.zxid)}, ${formatZxid(replica.zxid)}`
    }
    return sameDigest(first!.host!.core.replica.digest, this.#chain.ref.digest)
      ? undefined
      : 'all differ from the chain'
  }

  // --- setup

  #note(text: string): void {
    this.#ensemble.note(text)
  }

  #states(): string {
    return [...this.#ensemble.peers.values()]
      .map(({ id, opened, process }) => {
        if (opened === undefined) return `${id} down`
        const { role, phase, leader, epoch, serving } = opened.status
        return `${id} ${role} ${phase} of ${leader ?? '-'} epoch ${epoch}${serving ? ' serving' : ''}${process!.paused ? ' paused' : ''}`
      })
      .join('; ')
  }

  /** Throws now and then, as an application's logger may (R1). */
  #logger(peer: PeerId, trace: ((line: string) => void) | undefined): Logger {
    const random = new SeededRandom(this.#scenario.seed, `logger ${peer}`)
    const say = (level: string) => (message: string, fields?: unknown) => {
      const { code } = (fields ?? {}) as { code?: string }
      // Written only to the trace, because log messages of peers do not count in its hash.
      trace?.(`${' '.repeat(13)}${peer} ${level}: ${message} ${JSON.stringify(fields ?? {})}`)
      if (code !== undefined && level === 'error' && code !== 'STORAGE_FAILED')
        this.#verdict.report('R1', `peer ${peer} fails: ${code} ${JSON.stringify(fields)}`)
      if (random.withProbability(0.05)) throw new Error('of the application')
    }
    return { debug: say('debug'), info: say('info'), warn: say('warn'), error: say('error') }
  }
}
