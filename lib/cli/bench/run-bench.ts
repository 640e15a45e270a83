/** Runs `vivarium bench`: each load at each point of the curve, and then the report. */
import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { ZooKeeperError } from '../../model/errors.ts'
import { visible } from '../output.ts'
import { refuseOtherFile } from '../output-file.ts'
import type { BenchCall } from './flags.ts'
import { measure, type Observer, type Result } from './measure.ts'
import { BUILT_IN_LOADS, type Plan, planOf } from './plan.ts'
import { BenchFailed } from './protocol.ts'
import { readable } from './report/numbers.ts'
import { pageOf } from './report/page.ts'
import { progressLine } from './report/progress.ts'
import { introOf, labelOf, linesOf } from './report/text.ts'
import { type Target, withOwnMembers, withRunningFleet } from './targets.ts'

/** Resolves with the exit code. What was measured before a failure or a signal is reported too. */
export async function runBench(call: BenchCall): Promise<number> {
  const { out, flags } = call
  const plan = planOf(call)
  if (flags.out !== undefined && !flags.force)
    await refuseOtherFile(flags.out, 'a page of bench', start => start.includes('<title>vivarium bench</title>'))
  const intro = introOf(plan)
  const results: Result[] = []
  const failures: string[] = []
  if (!out.isJson) out.result(undefined, [...intro, ''])
  try {
    await measureAll(call, plan, {
      measured(result) {
        results.push(result)
        out.result({ kind: 'result', ...result })
      },
      failed: message => void failures.push(message),
    })
  } catch (error) {
    if (!(error instanceof BenchFailed) || call.signal.aborted) throw error
    failures.unshift(error.message)
  } finally {
    if (results.length > 0 && !out.isJson) out.result(undefined, linesOf(plan, results))
    if (results.length > 0 && flags.out !== undefined) await savePage(flags.out, pageOf(intro, plan, results))
    if (!call.signal.aborted) failures.push(...results.flatMap(result => whyFailed(result, plan) ?? []))
    for (const message of new Set(failures))
      out.diagnostic({ kind: 'error', code: 'BENCH_FAILED', message }, message.split('\n'))
  }
  return failures.length > 0 ? 1 : 0
}

async function measureAll(call: BenchCall, plan: Plan, report: Pick<Observer, 'measured' | 'failed'>): Promise<void> {
  const modules = plan.loads.filter(load => !BUILT_IN_LOADS.some(name => name === load))
  const missing = modules.find(file => !existsSync(file))
  if (missing !== undefined)
    throw new BenchFailed(`there is no file ${missing}. The built-in loads are ${BUILT_IN_LOADS.join(', ')}`)
  const { out } = call
  const { isFleet } = plan
  const line = progressLine(out.stderr)
  let shown: string | undefined
  const observerOf = (label: string): Observer => ({
    ...report,
    progress(step, tally) {
      const text = visible(`${label}: ${step}`)
      if (out.isJson) return
      if (out.stderr.isTTY) line.say(tally === undefined ? text : `${text}, ${readable(tally.all.count)} calls`)
      else if (text !== shown) line.say(text)
      shown = text
    },
    warn(message) {
      line.end()
      out.warn(message)
    },
  })
  // A module may leave data and work behind, so it gets members of its own.
  const sharesMembers = modules.length === 0 && !plan.killsLeader
  try {
    for (const point of plan.points) {
      const loads = [...plan.loads]
      const observerAt = (load: string) => observerOf(labelOf(plan, { load, value: point.value }))
      const use = async (target: Target): Promise<void> => {
        for (let load = loads.shift(); load !== undefined; load = loads.shift()) {
          const { unfinished } = await measure(load, point, plan, target, observerAt(load))
          // A signal may have come in the teardown, or a member may have crashed in it.
          target.processes.signal.throwIfAborted()
          if (!sharesMembers || unfinished > 0) return
        }
      }
      while (loads.length > 0) {
        observerAt(loads[0]!).progress(isFleet ? 'connecting' : 'starting the members')
        await (isFleet ? withRunningFleet(call, plan, use) : withOwnMembers(call, plan, point.settings, use))
      }
    }
  } finally {
    if (!out.isJson) line.end()
  }
}

/** A call that failed, did not start or did not end has no latency, so it misses every limit. */
function whyFailed(result: Result, plan: Plan): string | undefined {
  const { calls, errors, notStarted, unfinished, p99Ms, stoppedIn } = result
  if (stoppedIn !== undefined) return undefined
  const label = labelOf(plan, result)
  if (calls === 0) return `${label}: no call has succeeded`
  if (plan.p99MsMax === undefined) return undefined
  if (p99Ms > plan.p99MsMax) return `${label}: the p99 is ${readable(p99Ms)} ms, and --p99 allows ${plan.p99MsMax} ms`
  if (errors + notStarted > 0)
    return `${label}: ${errors + notStarted} calls failed or did not start, which misses --p99`
  if (unfinished > 0) return `${label}: ${unfinished} calls did not end, which misses --p99`
  return undefined
}

function savePage(file: string, page: string): Promise<void> {
  return writeFile(file, page).catch(cause => {
    throw new ZooKeeperError('STORAGE_FAILED', `--out ${file} cannot be written: ${cause.message}`, { cause })
  })
}
