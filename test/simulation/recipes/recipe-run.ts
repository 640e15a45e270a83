/**
 * One run of a seed with leases and recipes: real peers, clients and recipes on virtual time.
 * - Faults happen while applications use every recipe.
 * - Everything is healed. Every call must end (K5), and each recipe must do what it promises for a healthy ensemble.
 * - Everything closes, and nothing may be left (K6, R3).
 */

import type { PeerCore } from '../../../lib/core/peer.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import { VirtualTime } from '../../../lib/testing/virtual/timeline.ts'
import type { VirtualEnsemble } from '../../../lib/testing/virtual/virtual-ensemble.ts'
import type { PeerObserver } from '../../../lib/testing/virtual/virtual-peer.ts'
import { renumberSequences } from '../../support/sequence-numbers.ts'
import { leftAt } from '../channels/channel-checks.ts'
import { channelSites } from '../channels/channel-sites.ts'
import { GIVEN_UP, Violation } from '../checkers/violation.ts'
import { Schedule } from '../faults/schedule.ts'
import { Chain } from '../host/checkers/chain.ts'
import { Verdict, Waits } from '../host/checkers/verdict.ts'
import { HostFaults } from '../host/host-faults.ts'
import type { HostFaultKind } from '../host/host-scenario.ts'
import { beginNewSlab } from '../host/new-slab.ts'
import type { Site } from '../host/site.ts'
import { watchForUncaught } from '../host/uncaught.ts'
import type { Outcome } from '../outcome.ts'
import { Application } from './application.ts'
import { Grants, WAKES_MS } from './grants.ts'
import type { Life } from './life.ts'
import { LossySite } from './lossy-site.ts'
import { recipeEnsemble } from './recipe-ensemble.ts'
import { asBefore, type RecipeScenario, type RecipeScenarioChange, recipeScenarioOf } from './recipe-scenario.ts'
import type { Trial } from './trials/trial.ts'
import { makeTrials } from './trials/trials.ts'

export interface RecipeRunResult extends Outcome<HostFaultKind> {
  readonly seed: number
  /** The number of leases that applications got. */
  readonly grants: number
  /** The number of writes that a store without fences would have taken from a former holder. */
  readonly overtaken: number
}

export interface RecipeRunOptions {
  readonly trace?: ((line: string) => void) | undefined
  /** Applies a mutant. Returns a function that removes it. */
  readonly mutant?: { apply(): () => void; readonly scenario?: RecipeScenarioChange } | undefined
  readonly scenario?: RecipeScenarioChange | undefined
  /** The run is aborted after this many events. */
  readonly eventsMax?: number | undefined
}

/** Enough for an election, and for every session of a former client to expire. */
const WAIT_MAX_MS = 15_000

export async function recipeRun(seed: number, options: RecipeRunOptions = {}): Promise<RecipeRunResult> {
  const scenario = recipeScenarioOf(seed, {
    ...(options.mutant && asBefore),
    ...options.mutant?.scenario,
    ...options.scenario,
  })
  const undo = options.mutant?.apply()
  const { firstSequence } = scenario
  const undoSequences = firstSequence === 0 ? undefined : renumberSequences(created => firstSequence + created)
  const run = new RecipeRun(seed, scenario, options)
  try {
    return await run.play()
  } finally {
    undoSequences?.()
    undo?.()
    await run.dispose()
  }
}

class RecipeRun {
  readonly #seed: number
  readonly #scenario: RecipeScenario
  readonly #time = new VirtualTime()
  readonly #verdict = new Verdict()
  readonly #waits = new Waits(this.#time, this.#verdict)
  readonly #ensemble: VirtualEnsemble
  readonly #chain: Chain
  readonly #schedule: Schedule
  readonly #grants: Grants
  readonly #trials: readonly Trial[]
  readonly #applications: readonly Application[]
  readonly #sites: readonly Site[]
  readonly #faults: HostFaults
  readonly #cores = new Map<PeerId, PeerCore>()
  readonly #forget: () => void
  #working = true
  #overtaken = 0

  constructor(ofFaults: number, scenario: RecipeScenario, options: RecipeRunOptions) {
    this.#seed = ofFaults
    this.#scenario = scenario
    const verdict = this.#verdict
    const { seed, voters, recipes, clients, pipelining, kept } = scenario
    beginNewSlab()
    this.#forget = watchForUncaught(verdict, () => undefined)
    this.#chain = new Chain({
      durable: peer => this.#ensemble.peer(peer).disk.durable,
      valuesRepeat: true,
      committed: entry => {
        this.#grants.committed(entry)
        for (const trial of this.#trials) trial.committed?.(entry)
      },
      now: () => this.#time.now(),
    })
    this.#ensemble = this.#makeEnsemble(options)
    const note = (text: string): void => this.#ensemble.note(text)
    this.#schedule = new Schedule(ofFaults, kept, { after: (delayMs, run) => this.#time.after(delayMs, run), note })
    this.#grants = new Grants({ chain: this.#chain, wakes: life => this.#wakes(life), note })
    const { grants, time } = { grants: this.#grants, time: this.#time }
    this.#trials = makeTrials(recipes, {
      ...{ seed, time, verdict, grants, chain: this.#chain },
      overtaken: () => void this.#overtaken++,
      clocksAgree: () => !this.#faults.counts.has('wallClockStep'),
    })
    const seeds = new SeededRandom(seed, 'places')
    const randoms = Array.from({ length: clients }, (_, index) => new SeededRandom(seeds.uint32(), `a${index + 1}`))
    this.#sites =
      channelSites(scenario, this.#ensemble) ??
      randoms.map((random, index) => new LossySite(this.#ensemble.peer(((index % voters) + 1) as PeerId), random))
    this.#applications = this.#sites.map((site, index) => {
      const name = `a${index + 1}`
      return new Application({
        name,
        site,
        timeline: this.#time,
        random: randoms[index]!,
        verdict,
        trials: this.#trials,
        callers: pipelining,
        working: () => this.#working,
        note,
      })
    })
    this.#faults = new HostFaults(this.#ensemble, this.#sites, this.#time, scenario, this.#schedule)
    this.#faults.aimsAt = ({ process }) => grants.isHeldIn(process)
  }

  async play(): Promise<RecipeRunResult> {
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
      answered: this.#grants.count,
      grants: this.#grants.count,
      overtaken: this.#overtaken,
      faults: this.#faults.counts,
      caused: this.#schedule.caused,
    }
  }

  async dispose(): Promise<void> {
    // RxJS reports errors of subscribers by a timer of the process. This timer runs after it.
    await new Promise(resolve => setTimeout(resolve, 0))
    this.#forget()
  }

  async #phases(): Promise<void> {
    const { peers } = this.#ensemble
    for (const peer of peers.values()) this.#faults.start(peer)
    await this.#waits.pass(this.#scenario.durationMs)
    this.#ensemble.note('heal')
    this.#faults.heal()
    await this.#workWithoutFaults()
    this.#ensemble.note('quiet')
    this.#working = false
    await this.#waits.until(
      WAIT_MAX_MS,
      () => this.#applications.every(each => each.idle),
      'K5',
      () => `callers of ${this.#applications.filter(each => !each.idle).map(each => each.name)} wait for ever`,
    )
    const unsettled = () => this.#trials.map(trial => trial.unsettled?.()).find(each => each !== undefined)
    const settled = await this.#waits.pass(WAIT_MAX_MS, () => !unsettled())
    const left = unsettled()
    if (!settled && left !== undefined) throw new Violation(left.row, left.what)
    let ended = false
    const end = Promise.all(this.#trials.map(trial => trial.end?.())).then(() => {
      ended = true
    })
    end.catch(this.#verdict.fail)
    await this.#waits.until(
      WAIT_MAX_MS,
      () => ended,
      'K5',
      () => 'callers do not end',
    )
    await this.#waits.until(
      WAIT_MAX_MS,
      () => this.#watches === 0,
      'K6',
      () => `${this.#watches} watches are left`,
    )
    await this.#close()
  }

  /** A graceful close may outlast the faults. The restarted application then gets its second of work too. */
  async #workWithoutFaults(): Promise<void> {
    const opened = () => [...this.#ensemble.peers.values()].map(peer => peer.opened)
    const serving = (): boolean => opened().every(peer => peer?.status.serving === true)
    await this.#waits.until(WAIT_MAX_MS, serving, 'L1', () => 'not all peers serve')
    const before = opened()
    await this.#waits.pass(1000)
    if (opened().some(peer => !before.includes(peer))) await this.#workWithoutFaults()
  }

  async #close(): Promise<void> {
    this.#ensemble.note('close')
    this.#faults.stopRestarting()
    let closed = false
    void Promise.all(this.#applications.map(each => each.close())).then(() => {
      closed = true
    })
    await this.#waits.until(
      WAIT_MAX_MS,
      () => closed,
      'L2',
      () => 'a client does not close',
    )
    for (const site of this.#sites) leftAt(site)
    for (const peer of this.#ensemble.running) {
      const process = peer.process!
      let ended = false
      void peer.opened!.close().then(() => {
        ended = true
      })
      await this.#waits.until(
        WAIT_MAX_MS,
        () => ended,
        'R3',
        () => `peer ${peer.id} does not close`,
      )
      if (process.timers > 0) throw new Violation('K6', `${process.timers} timers are left beside peer ${peer.id}`)
      peer.crash(false)
    }
  }

  #makeEnsemble({ trace, eventsMax = Number.POSITIVE_INFINITY }: RecipeRunOptions): VirtualEnsemble {
    const verdict = this.#verdict
    const observer: PeerObserver = {
      started: (peer, initial) => verdict.guard(() => this.#chain.started(peer, initial)),
      stepped: (peer, core, input, now, effects) => {
        this.#cores.set(peer, core as PeerCore)
        verdict.guard(() => this.#chain.stepped(peer, core, input, now, effects))
        if (this.#time.events > eventsMax) verdict.report(GIVEN_UP, `${eventsMax} events`)
      },
    }
    return recipeEnsemble(this.#scenario, this.#time, observer, trace)
  }

  /** A stalled process runs its late timers when it resumes, or after a sleep as soon as it reads its clock. */
  #wakes({ process }: Life): boolean {
    const { sleeps, channel } = this.#scenario
    return this.#time.now() - process.resumedAt <= (sleeps || channel === 'wire' ? WAKES_MS : 0)
  }

  /** Without the one watch by which each network client learns the servers. */
  get #watches(): number {
    const own = this.#scenario.channel === 'wire' ? this.#applications.filter(({ life }) => life?.lives).length : 0
    return this.#ensemble.running.reduce((sum, { id }) => sum + (this.#cores.get(id)?.counts.watches ?? 0), 0) - own
  }
}
