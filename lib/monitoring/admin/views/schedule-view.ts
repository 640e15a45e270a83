/** Schedules with their last, current and next run. Any client can write a state, so each field is checked. */
import { hasCode } from '../../../model/errors.js'
import type { Rows } from '../../../model/messages/inspection.js'
import { joinPath } from '../../../model/tree/path.js'
import { cronTimes } from '../../../recipes/schedule/cron-times.js'
import { readState, type SavedState } from '../../../recipes/schedule/schedule-state.js'
import type { RunView, ScheduleView } from '../page/answers.js'
import { lockView } from './lock-view.js'
import { readFound } from './recipe-search.js'
import { ifReadable, shortened, type TreeReads } from './tree-reads.js'

const SCHEDULES_SHOWN = 100

export async function schedulesView(reads: TreeReads, filter: string): Promise<Rows<ScheduleView>> {
  return readFound(await reads.find('schedules', filter), SCHEDULES_SHOWN, async path => {
    const saved = await ifReadable(reads.zk.get(joinPath(path, 'state')))
    const state = readState(new TextDecoder().decode(saved?.value))
    if (typeof state?.cron !== 'string') return undefined
    const [cron, timeZone] = [shortened(state.cron), shortened(state.timeZone)]
    const election = await lockView(reads, joinPath(path, 'leader'), 1)
    return {
      ...{ path, cron, timeZone, running: runView(state.running), last: runView(state.last) },
      next: nextRun(cron, timeZone, reads.now),
      leader: election?.holders.rows[0]?.name,
      processes: election === undefined ? 0 : election.holders.total + election.waiters.total,
    }
  })
}

function runView(run: Partial<NonNullable<SavedState['last']>> | undefined): RunView | undefined {
  if (typeof run?.began !== 'number') return undefined
  const { began, ended, attempt, by, outcome, error } = run
  return {
    began,
    tookMs: typeof ended === 'number' ? ended - began : undefined,
    attempt: typeof attempt === 'number' ? attempt : 1,
    ...{ by: shortened(by), outcome: shortened(outcome), error: shortened(error) },
  }
}

/** Undefined for an invalid expression or time zone, which any client may have written. */
function nextRun(cron: string, timeZone: string, now: number): number | undefined {
  try {
    return cronTimes(cron, timeZone).next(now)
  } catch (error) {
    if (hasCode(error, 'BAD_ARGUMENTS')) return undefined
    throw error
  }
}
