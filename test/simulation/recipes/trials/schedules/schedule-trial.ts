/**
 * K10: a schedule with a run every second. A run that is done never begins again, and only the leader writes the state.
 * The jobs take up to some seconds, so faults interrupt them.
 */

import { Schedule, type ScheduledJob } from '../../../../../lib/recipes/index.ts'
import type { SavedState } from '../../../../../lib/recipes/schedule/schedule-state.ts'
import { Violation } from '../../../checkers/violation.ts'
import type { MakeTrial } from '../trial.ts'

const PATH = '/recipes/schedule'
const STATE = `${PATH}/state`
const LEADER = `${PATH}/leader`
const EVERY_SECOND = '* * * * * *'
/** K10 lets runs begin again after the time has stepped back by more than this. */
const STEP_BACK_MS = 60_000

export const scheduleTrial: MakeTrial = ({ chain, random, mayRepeat, noting }) => {
  const done = new Set<number>()
  const attempts = mayRepeat && random.pick([1, 1, undefined])
  /** With one attempt, also the runs that a restore has forgotten (A21). */
  const begun = new Set<number>()
  let hasGoneBack = false
  let callers = 0
  const contenders = () => (chain.now(LEADER)?.children ?? []).flatMap(name => chain.now(`${LEADER}/${name}`) ?? [])
  return {
    async work(life) {
      let violation: Violation | undefined
      // The callers of one client stand for several processes.
      const name = `${life.name}#${callers++}`
      const job: ScheduledJob = async ({ due }) => {
        // A schedule keeps what its job throws, so the violation waits for the end of `run`.
        if (done.has(due.getTime())) violation = new Violation('K10', `${life.name} begins the run of ${due} again`)
        if (attempts === 1 && begun.has(due.getTime()) && !(hasGoneBack && mayRepeat!()))
          await noting(() => Promise.reject(new Violation('A21', `${life.name} begins a second attempt of ${due}`)))
        begun.add(due.getTime())
        await life.pause(random.withProbability(0.1) ? random.between(0, 3000) : random.waiting(100))
      }
      while (life.goesOn) {
        const schedule = await Schedule.open(life.zk, PATH, EVERY_SECOND, { name, attempts })
        const stop = new AbortController()
        const until = random.withProbability(0.5) ? random.waiting(3000) : Number.POSITIVE_INFINITY
        const stopping = (async () => {
          for (let ms = 0; ms < until && life.goesOn; ms += 200) await life.pause(200)
          stop.abort()
        })()
        await life.call('run', () => schedule.run(job, { signal: stop.signal }))
        if (violation !== undefined) throw violation
        await stopping
      }
    },
    wentBack() {
      const { last } = JSON.parse(chain.now(STATE)?.value ?? '{}') as Partial<SavedState>
      for (const due of done) if (due > (last?.due ?? 0)) done.delete(due)
      hasGoneBack = true
    },
    committed({ changes, session }) {
      if (!changes.some(({ path }) => path === STATE)) return
      const { last, since } = JSON.parse(chain.now(STATE)!.value) as SavedState
      if (last?.outcome === 'done') done.add(last.due)
      for (const due of done) if (due > since + STEP_BACK_MS) done.delete(due)
      const [leader] = contenders().sort((a, b) => (a.stat.czxid < b.stat.czxid ? -1 : 1))
      if (leader?.owner !== session) throw new Violation('K10', 'a process that does not lead writes the state')
    },
    unsettled() {
      const left = contenders().length
      return left === 0 ? undefined : { row: 'K6', what: `${left} contenders are left of the schedule` }
    },
  }
}
