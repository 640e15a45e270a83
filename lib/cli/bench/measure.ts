/**
 * One measurement of `vivarium bench`: the setup of a load in all members, a warm-up, the run that counts, and the
 * teardown. After a signal or a failure, it reports the calls so far, and runs the teardown too.
 */
import { availableParallelism, cpus } from 'node:os'
import { systemClock } from '../../platform/clock.ts'
import { pause } from '../../platform/waits.ts'
import type { Gap } from './gaps.ts'
import { QUANTILES } from './latencies.ts'
import { monotonicMs } from './loops.ts'
import type { Plan, Settings } from './plan.ts'
import { BenchFailed, type RunEnd } from './protocol.ts'
import { type Figures, type Interval, Tally } from './tally.ts'
import type { Target } from './targets.ts'

export interface MemberFigures extends Figures {
  readonly name: string
  /** At the start. Undefined for a running fleet. */
  readonly role: string | undefined
  /** Of its process, with the load. Undefined if it was killed, or shares the process. */
  readonly cpuMs: number | undefined
  /** Of its process, with the load. Undefined for a running fleet. */
  readonly peakRssBytes: number | undefined
}

/** Also a line of `--json`. */
export interface Result extends Figures {
  readonly load: string
  /** The entry of the flag with a list. */
  readonly value: string | undefined
  readonly settings: Partial<Settings>
  /** Calls of `--rate` that were due, and could not start until the end. */
  readonly notStarted: number
  /** Calls that were still in flight when the members gave up waiting. */
  readonly unfinished: number
  /** The longest time in which a call was due, and none succeeded. */
  readonly longestGap: Gap
  /** The highest of the members. */
  readonly peakRssBytes: number | undefined
  /** The step that a signal or a failure has cut short. The figures are of that step. */
  readonly stoppedIn: Step['name'] | undefined
  /** The name of the member with the highest p99. */
  readonly slowest: string
  readonly members: readonly MemberFigures[]
  /** The share of the time in which the machine's cores were busy, also with other programs. */
  readonly coresBusy: number
  readonly killed: { readonly member: string; readonly atMs: number } | undefined
  readonly notes: readonly string[]
  readonly percentiles: readonly { readonly percentile: number; readonly ms: number }[]
  readonly timeline: readonly Interval[]
}

export interface Observer {
  /** @param tally that of the step, whenever it has new calls */
  progress(step: string, tally?: Tally): void
  warn(message: string): void
  measured(result: Result): void
  /** For a failure that does not end the run. */
  failed(message: string): void
}

/** What is known so far of the warm-up, or of the run that counts. */
interface Step {
  readonly name: 'warm-up' | 'measuring'
  readonly tally: Tally
  readonly roles: readonly (string | undefined)[]
  readonly machineBusy: () => number
  ends: readonly (RunEnd | undefined)[]
  killed?: Result['killed']
  hasElected?: boolean
  isStopped?: true
}

/** From this share on, calls wait for a processor. */
const BUSY = 0.85
const STOP = { ms: 3000, message: 'the event loop of a member is blocked' }

export async function measure(
  load: string,
  point: Plan['points'][number],
  plan: Plan,
  target: Target,
  observer: Observer,
): Promise<Result> {
  const { inFlight, rate, valueBytes, forMs, warmUpMs } = point.settings
  const { callMsMax, killsLeader } = plan
  const { processes, names, errorsMax } = target
  const ids = names.map((_, index) => index + 1)
  const hangs = (what: string) => ({ ms: callMsMax, message: `${load} hangs: ${what} ${callMsMax} ms (--timeout)` })
  const ofSetup = hangs('its import and setup have not ended in')
  const ofRun = hangs('it has blocked the event loop of a member for')
  const statuses = () => Promise.all(ids.map(id => processes.ask(id, ofRun, 'status', id)))
  let current: Step | undefined

  const run = async (name: Step['name'], ms: number, beside?: (step: Step) => Promise<void>): Promise<Step> => {
    const before = await statuses()
    // A killed member leaves its turn in the schedule empty.
    const spacingMs = rate === undefined ? 0 : (killsLeader ? 2000 : 1000) / rate
    const tally = new Tally(ids.length, monotonicMs(), ms, spacingMs)
    const step: Step = { name, tally, roles: before.map(each => each?.role), machineBusy: machineMeter(), ends: [] }
    current = step
    processes.onCalls = calls => {
      tally.add(calls)
      observer.progress(name, tally)
      if (tally.errors >= errorsMax)
        processes.fail(`${load} has stopped after ${tally.errors} failed calls, the first with ${tally.firstError}`)
      // While other calls end, an old one may only be waiting behind them.
      if (calls.oldest && monotonicMs() - Math.max(calls.oldest.startedAt, tally.lastEnd) > callMsMax)
        processes.fail(hangs(`call ${calls.oldest.n} has not ended in`).message)
    }
    const ends = Promise.all(ids.map(id => processes.ask(id, ofRun, 'run', id, { ms, callMsMax, inFlight, rate })))
    // A slow schedule has its last call well before the end.
    await Promise.all([ends, pause(systemClock(), ms, processes.signal), beside?.(step)])
    step.ends = await ends
    step.hasElected = (await statuses()).some((status, at) => status && status.epoch !== before[at]?.epoch)
    return step
  }
  const killLeader = async (step: Step): Promise<void> => {
    const begun = monotonicMs()
    await pause(systemClock(), forMs / 3, processes.signal)
    const leader = (await statuses()).findIndex(status => status?.role === 'leading')
    if (leader < 0) throw new BenchFailed('there was no leader to kill, because an election had begun by itself')
    processes.kill(leader + 1)
    step.killed = { member: names[leader]!, atMs: monotonicMs() - begun }
  }

  try {
    observer.progress('setup')
    for (const id of ids) {
      await processes.ask(id, ofSetup, 'sync', id)
      const warning = await processes.ask(id, ofSetup, 'setUp', id, load, {
        members: ids.length,
        valueBytes,
        callMsMax,
      })
      if (warning !== undefined) observer.warn(`${names[id - 1]}: ${warning}`)
    }
    await Promise.all(ids.map(id => processes.ask(id, ofSetup, 'sync', id)))
    await run('warm-up', warmUpMs)
    const step = await run('measuring', forMs, killsLeader ? killLeader : undefined)
    current = undefined
    const result = resultOf(load, point, plan, target, step)
    observer.measured(result)
    return result
  } catch (error) {
    current?.tally.stop(monotonicMs())
    const stop = (id: number) => processes.askAnyway(id, STOP, 'stop', id).catch(() => void processes.kill(id))
    const ends = await Promise.all(ids.map(stop))
    if (current !== undefined && current.tally.all.count + current.tally.errors > 0)
      observer.measured(resultOf(load, point, plan, target, { ...current, ends, isStopped: true }))
    throw error
  } finally {
    const limit = hangs('its teardown has not ended in')
    for (const id of ids)
      await processes.askAnyway(id, limit, 'tearDown', id).catch(error => observer.failed(error.message))
  }
}

function resultOf(
  load: string,
  { value, settings }: Plan['points'][number],
  plan: Plan,
  { processes, names, notes: ofTarget }: Target,
  { name: step, tally, roles, machineBusy, ends, killed, hasElected, isStopped }: Step,
): Result {
  const ownCpuMs = sum(ends.slice(0, processes.count).map(end => end?.cpuMs ?? 0))
  const coresBusy = Math.min(1, Math.max(machineBusy(), ownCpuMs / tally.elapsedMs / availableParallelism()))
  const members = names.map((name, at) => ({
    name,
    role: roles[at],
    ...tally.ofMember(at + 1),
    ...(plan.isFleet && { peakRssBytes: undefined }),
    cpuMs: processes.count === names.length ? ends[at]?.cpuMs : undefined,
  }))
  const longestGap = tally.longestGap()
  const unfinished = sum(ends.map(end => end?.unfinished ?? 0))
  const notStarted = sum(ends.map(end => end?.notStarted ?? 0))
  const busiest = ends.findIndex(end => end !== undefined && end.loopBusy >= BUSY)
  const isRateReached = settings.rate !== undefined && notStarted + unfinished === 0
  const effectOfBusyCores = isRateReached ? 'all busy, which raises the latencies' : 'the limit'
  const notes = [
    isStopped && `stopped after ${seconds(tally.elapsedMs)} of ${step}, and the figures are of that time`,
    ...plan.notes,
    ...ofTarget,
    coresBusy >= BUSY && `the machine's ${availableParallelism()} cores were ${effectOfBusyCores}`,
    coresBusy < BUSY && busiest >= 0 && `one core was the limit: the event loop of ${names[busiest]} was always busy`,
    notStarted > 0 && `the rate was not reached: ${notStarted} calls could not start, and have no latency`,
    unfinished > 0 && `${unfinished} calls were still in flight at the end, and have no latency`,
    tally.firstError !== undefined && `the first error was ${tally.firstError}`,
    killed && `${killed.member}, the leader, was killed after ${seconds(killed.atMs)}, with its share of the load`,
    killed && `the longest time without an answer was ${Math.round(longestGap.ms)} ms`,
    killed &&
      !plan.hasStore &&
      `without --store, a killed member keeps its locks until its session expires, in ${seconds(plan.sessionTimeoutMs)}`,
    !killed && hasElected && 'the members elected a new leader during the measurement',
  ].filter(note => typeof note === 'string')
  // A member whose calls have all failed is the slowest.
  const rank = ({ calls, errors, p99Ms }: Figures) => (calls > 0 ? p99Ms : errors > 0 ? Infinity : 0)
  const slowest = members.reduce((slower, each) => (rank(each) > rank(slower) ? each : slower)).name
  const { inFlight, rate, valueBytes, forMs, warmUpMs } = settings
  return {
    load,
    value,
    settings: plan.isFleet ? { inFlight, rate, valueBytes, forMs, warmUpMs } : settings,
    ...tally.total(),
    notStarted,
    unfinished,
    longestGap,
    peakRssBytes: plan.isFleet ? undefined : Math.max(...members.map(each => each.peakRssBytes!)),
    stoppedIn: isStopped && step,
    slowest,
    members,
    coresBusy,
    killed,
    notes,
    percentiles: QUANTILES.map(quantile => ({ percentile: (quantile * 1000) / 10, ms: tally.all.at(quantile) })),
    timeline: tally.timeline(),
  }
}

/** Returns a function for the share of the time since in which the cores were busy. It is 0 if Node.js cannot tell. */
function machineMeter(): () => number {
  const read = () => {
    const all = cpus().map(({ times }) => times)
    return { idle: sum(all.map(({ idle }) => idle)), total: sum(all.flatMap(Object.values)) }
  }
  const before = read()
  return () => {
    const { idle, total } = read()
    return total > before.total ? 1 - (idle - before.idle) / (total - before.total) : 0
  }
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`
}

function sum(values: readonly number[]): number {
  return values.reduce((total, each) => total + each, 0)
}
