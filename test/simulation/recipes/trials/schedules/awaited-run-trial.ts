/**
 * K33: processes run a job that often fails, and wait for triggered runs of it.
 * The checker reads the saved states. It knows each triggered run's begin, and how it has ended.
 */
import { Schedule, type ScheduledJob } from '../../../../../lib/recipes/index.ts'
import type { SavedState } from '../../../../../lib/recipes/schedule/schedule-state.ts'
import { Violation } from '../../../checkers/violation.ts'
import type { MakeTrial } from '../trial.ts'

const PATH = '/recipes/awaited-run'
const [STATE, LEADER] = [`${PATH}/state`, `${PATH}/leader`]
const CODES = ['NO_MEMBER', 'OPERATION_TIMEOUT', 'JOB_FAILED', 'OUTCOME_LOST']

export const awaitedRunTrial: MakeTrial = ({ chain, random }) => {
  const lives = new WeakSet<object>()
  /** The triggered runs in the order of their begins, each with its end. */
  const runs: { readonly due: number; last?: SavedState['last'] }[] = []
  let callers = 0
  let failures = 0
  const fail = (what: string): never => {
    throw new Violation('K33', what)
  }

  return {
    async work(life) {
      const schedule = await Schedule.open(life.zk, PATH, '*/2 * * * * *', { name: `${life.name}#${callers++}` })
      const asking = (async () => {
        while (life.goesOn) {
          await life.pause(random.between(100, 3000))
          const before = runs.length
          const ends = () => runs.slice(before).flatMap(({ last }) => last ?? [])
          const trigger = () => schedule.trigger({ wait: true, timeout: 8000 })
          const ended = await life.call('trigger', trigger, CODES, ({ code, message }) => {
            const isNamed = (end: ReturnType<typeof ends>[number]) => message.endsWith(end.error ?? 'not repeated')
            if (code === 'JOB_FAILED' && !ends().some(end => end.outcome !== 'done' && isNamed(end)))
              fail(`no run that began after the call has failed so: ${message}`)
          })
          if (ended && !ends().some(({ due, outcome }) => due === ended.due.getTime() && outcome === 'done'))
            fail(`the run of ${ended.due.getTime()} is no triggered one that began after the call, and is done`)
        }
      })()
      // A client runs one job at a path.
      if (lives.has(life)) return asking
      lives.add(life)
      const job: ScheduledJob = async () => {
        if (random.withProbability(0.6)) await life.pause(random.waiting(1000))
        if (random.withProbability(0.3)) throw new Error(`failure ${failures++}.`)
      }
      const running = (async () => {
        while (life.goesOn) {
          const stop = new AbortController()
          const until = random.withProbability(0.5) ? random.waiting(3000) : Number.POSITIVE_INFINITY
          const stopping = (async () => {
            for (let ms = 0; ms < until && life.goesOn; ms += 200) await life.pause(200)
            stop.abort()
          })()
          await life.call('run', () => schedule.run(job, { signal: stop.signal }))
          await stopping
        }
      })()
      await Promise.all([asking, running])
    },
    committed({ changes }) {
      if (!changes.some(({ path }) => path === STATE)) return
      const { running, last } = JSON.parse(chain.now(STATE)!.value) as SavedState
      const newest = runs.at(-1)
      if (newest !== undefined && newest.due === last?.due) newest.last = last
      if (running !== undefined && running.due % 1000 !== 0 && running.due !== newest?.due)
        runs.push({ due: running.due })
    },
    unsettled() {
      const left = chain.now(LEADER)?.children.length ?? 0
      return left > 0 ? { row: 'K6', what: `${left} contenders are left of the schedule` } : undefined
    },
  }
}
