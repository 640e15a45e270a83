/** The campaign's workloads and checkers, for processes that come and go: ../../recipes/ and ../../host/. */
import { SeededRandom } from '../../../../lib/testing/seeded-random.ts'
import type { Chain, Committed } from '../../host/checkers/chain.ts'
import { mayHold } from '../../host/checkers/given-up.ts'
import type { Verdict } from '../../host/checkers/verdict.ts'
import { Knowledge } from '../../host/host-call.ts'
import { hostScenarioOf } from '../../host/host-scenario.ts'
import { HostActor } from '../../host/host-workload.ts'
import type { Site } from '../../host/site.ts'
import { Transfers } from '../../host/transfers.ts'
import { Application } from '../../recipes/application.ts'
import { Grants, WAKES_MS } from '../../recipes/grants.ts'
import { makeTrials } from '../../recipes/trials/trials.ts'
import type { Platform, Problem } from '../platform.ts'

/** A process in which a workload runs. */
export interface Caller extends Site {
  /** Only of an instance: gives the client of `start()`. `open` gives a further one. */
  readonly started?: Site['open']
}

export interface Workload {
  add(caller: Caller): void
  committed(entry: Committed): void
  /** A restore has lost the commits after `kept`. @param entry deletes the znodes that it has taken away */
  wentBack(entry: Committed, kept: bigint): void
  newEnsemble?(): void
  /** All faults are over. Every call must end, and what a healthy ensemble promises must come true. */
  finish(): Promise<void>
  answered(): number
}

interface World {
  readonly platform: Platform
  readonly hasDisks: boolean
  readonly seed: number
  readonly chain: Chain
  readonly verdict: Verdict
  readonly restMs: () => number
}

export interface MakeWorkload {
  /** See `Chain`. */
  readonly valuesRepeat: boolean
  /** It goes on after a lossy restore. Otherwise another one begins, in a subtree of its own. */
  readonly outlastsLoss: boolean
  begin(world: World): Workload
}

/** Longer than the longest session timeout, and than two rounds of the leader's removal of expired znodes. */
const FINISH_MS = 150_000
const LOOK_MS = 100

async function mustEnd({ platform, verdict }: World, row: string, problem: Problem): Promise<void> {
  if (!(await platform.ends(problem, FINISH_MS))) verdict.report(row, `${problem()}`)
}

/** Its timers end with the process of the caller. */
function timelineOf({ time }: Platform, { process }: Caller) {
  return { now: () => time.now(), after: (ms: number, callback: () => void) => process!.after(ms, callback) }
}

/** Each instance uses these recipes on the client of `start()`. */
export function recipes(names: readonly string[]): MakeWorkload {
  return { valuesRepeat: true, outlastsLoss: true, begin: world => beginRecipes(names, world) }
}

function beginRecipes(names: readonly string[], world: World): Workload {
  const { platform, seed, chain, verdict, restMs } = world
  const { time } = platform
  const note = (text: string) => platform.note(text)
  const grants = new Grants({ chain, note, wakes: ({ process }) => time.now() - process.resumedAt <= WAKES_MS })
  const overtaken = () => platform.count('fenced writes')
  const mayRepeat = () => world.hasDisks
  const trials = makeTrials(names, {
    seed,
    mayRepeat,
    time,
    chain,
    grants,
    verdict,
    overtaken,
    clocksAgree: () => true,
  })
  const applications: Application[] = []
  let isWorking = true
  return {
    add(caller) {
      const { name, started } = caller
      const application = new Application({
        ...{ name, verdict, trials, note, restMs, callers: 1, working: () => isWorking },
        ...(started ? { site: { ...caller, open: started }, options: { onExpiry: 'renew' } } : { site: caller }),
        timeline: timelineOf(platform, caller),
        random: new SeededRandom(seed, name),
      })
      applications.push(application)
    },
    committed(entry) {
      grants.committed(entry)
      for (const trial of trials) trial.committed?.(entry)
    },
    wentBack(entry, kept) {
      grants.committed(entry)
      for (const trial of trials) {
        if (trial.wentBack) trial.wentBack(kept)
        else trial.committed?.(entry)
      }
    },
    newEnsemble() {
      for (const trial of trials) trial.newEnsemble?.()
    },
    async finish() {
      isWorking = false
      const busy = () => applications.find(({ idle }) => !idle)
      await mustEnd(world, 'K5', () => busy() && `callers of ${busy()!.name} wait for ever`)
      const unsettled = () => trials.map(trial => trial.unsettled?.()).find(Boolean)
      if (!(await platform.ends(() => unsettled()?.what, FINISH_MS)))
        verdict.report(unsettled()!.row, unsettled()!.what)
      await Promise.all(trials.map(trial => trial.end?.()))
    },
    answered: () => grants.count,
  }
}

/** Each instance makes calls of every kind, and follows streams, feeds and mirrors, on further clients of its peer. */
export const calls: MakeWorkload = { valuesRepeat: false, outlastsLoss: false, begin: beginCalls }

/** What the peers of `start()` have, and what needs no option of theirs. */
const OF_START = { access: false, localSessions: undefined, outstandingMax: 10_000, drift: 0, valueBytesMax: 0 }

function beginCalls(world: World): Workload {
  const { platform, seed, chain, verdict, restMs } = world
  const [knowledge, transfers] = [new Knowledge(), new Transfers(chain)]
  const actors: HostActor[] = []
  const living = () => actors.filter(({ site }) => site.process!.alive)
  return {
    add(caller) {
      const scenario = hostScenarioOf(seed, { ...OF_START, channel: caller.home ? 'thread' : 'wire' })
      const timeline = timelineOf(platform, caller)
      // Its checkers take the order of the answers for that of the calls. ./stories/waiting-writes.ts tests the others.
      const site: Caller = { ...caller, open: options => caller.open({ ...options, durable: false }) }
      const actor = new HostActor(caller.name, site, scenario, {
        ...{ chain, knowledge, verdict, restMs, now: timeline.now, spans: undefined, expired: () => undefined },
        ensemble: { timeline, note: text => platform.note(text) },
      })
      const look = (): void => {
        if (actor.session && actor.holds) verdict.guard(() => mayHold(actor.session!, timeline.now(), chain, 0))
        if (!actor.stopped) timeline.after(LOOK_MS, look)
      }
      look()
      actors.push(actor)
    },
    committed: entry => transfers.committed(entry),
    wentBack() {
      for (const actor of actors) actor.stop()
    },
    async finish() {
      const each = (row: string, problem: (actor: HostActor) => ReturnType<Problem>) =>
        mustEnd(world, row, () => living().map(problem).find(Boolean))
      await each('L2', ({ name, attached }) => !attached && `${name} gets no session`)
      for (const actor of actors) actor.quiet = true
      await each('L2', ({ name, open }) => open[0] && `a ${open[0].kind} of ${name} hangs`)
      await each('W10', ({ behind }) => behind)
      for (const { sessions, site } of actors) for (const session of sessions) session.atEnd(site.process!.alive)
      for (const actor of actors) actor.stop()
      await each('L2', ({ name, stopped }) => !stopped && `${name} does not close`)
    },
    answered: () => knowledge.answered,
  }
}
