/**
 * K25: processes run a job that is due every other second, and trigger it.
 * The checker reads the saved states, whether a request is in the tree, and the calls that have resolved.
 */
import { Schedule, type ScheduledJob } from '../../../../../lib/recipes/index.ts'
import type { SavedState } from '../../../../../lib/recipes/schedule/schedule-state.ts'
import { Violation } from '../../../checkers/violation.ts'
import type { MakeTrial } from '../trial.ts'

const PATH = '/recipes/triggered-schedule'
const [STATE, LEADER, REQUEST] = [`${PATH}/state`, `${PATH}/leader`, `${PATH}/trigger`]
const [CRON, EVERY_MS] = ['*/2 * * * * *', 2000]
/** One run may begin before the leader has seen the request, and one more comes first. */
const OVERTAKES_MAX = 3

export const triggeredScheduleTrial: MakeTrial = ({ chain, random, now, clocksAgree, noting }) => {
  const lives = new WeakSet<object>()
  const dues = new Set<number>()
  let before: SavedState | undefined
  let callers = 0
  /** The calls that may have written, and the triggered runs whose job was called. */
  let [requests, triggered] = [0, 0]
  /** World times: the start of the last call that has resolved, and the commits of the triggered runs. */
  let askedAt = Number.NEGATIVE_INFINITY
  const begunAt: number[] = []
  let wasPending = false
  let overtakes = { by: '', count: 0 }
  const fail = (what: string): never => {
    throw new Violation('K25', what)
  }

  function check(former: SavedState, state: SavedState): void {
    const { running, last } = state
    const isTriggered = (run: SavedState['running']) => run !== undefined && run.due % 1000 !== 0
    // A stop has undone a run whose job was never called.
    if (isTriggered(former.running) && running === undefined && last?.due !== former.running!.due) begunAt.pop()
    if (running === undefined || running.due === former.running?.due || running.attempt > 1) return
    const { due, by } = running
    if (!isTriggered(running)) {
      overtakes = { by, count: wasPending ? (overtakes.by === by ? overtakes.count : 0) + 1 : 0 }
      if (overtakes.count > OVERTAKES_MAX) fail(`${by} lets a request wait for ${overtakes.count} regular runs`)
      return
    }
    overtakes.count = 0
    begunAt.push(now())
    if (former.running !== undefined) fail(`${by} begins the run of ${due} during that of ${former.running.due}`)
    if (Math.floor(state.since / EVERY_MS) > Math.floor(former.since / EVERY_MS))
      fail(`the run of ${due} skips a regular one after ${former.since}`)
  }

  return {
    async work(life) {
      const name = `${life.name}#${callers++}`
      const schedule = await Schedule.open(life.zk, PATH, CRON, { name })
      const asking = (async () => {
        while (life.goesOn) {
          await life.pause(random.between(100, 6000))
          const began = now()
          requests++
          const trigger = async (): Promise<void> => {
            await schedule.trigger({ timeout: 3000 })
            askedAt = Math.max(askedAt, began)
          }
          await life.call('trigger', trigger, ['NO_MEMBER', 'OPERATION_TIMEOUT'], ({ outcome }) => {
            if (outcome === 'not-applied') requests--
          })
        }
      })()
      // A client runs one job at a path.
      if (lives.has(life)) return asking
      lives.add(life)
      const job: ScheduledJob = async ({ due, attempt }) => {
        const time = due.getTime()
        if (time % 1000 !== 0 && attempt === 1)
          await noting(async () => {
            if (dues.has(time) && clocksAgree()) fail(`two runs are due at ${time}`)
            if (++triggered > requests) fail(`${requests} requests have started ${triggered} runs`)
            dues.add(time)
          })
        await life.pause(random.withProbability(0.4) ? random.between(1000, 3000) : random.waiting(100))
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
      const isPending = chain.now(REQUEST) !== undefined
      const begun = begunAt.length
      if (changes.some(({ path }) => path === STATE)) {
        const state = JSON.parse(chain.now(STATE)!.value) as SavedState
        if (before !== undefined) check(before, state)
        // An attempt whose answer was lost may take a later request too, before the job is called.
        const isResent = state.running !== undefined && state.running.due === before?.running?.due
        if (wasPending && !isPending && isResent && state.running!.due % 1000 !== 0) begunAt.push(now())
        before = state
      }
      if (wasPending && !isPending && begunAt.length <= begun) fail('a request is gone, and no run begins')
      if (!wasPending && begunAt.length > begun) fail('a run begins without a request')
      wasPending = isPending
    },
    unsettled() {
      const left = chain.now(LEADER)?.children.length ?? 0
      if (left > 0) return { row: 'K6', what: `${left} contenders are left of the schedule` }
      if (wasPending || askedAt <= (begunAt.at(-1) ?? Number.NEGATIVE_INFINITY)) return undefined
      return { row: 'K25', what: `no run has begun after the request of ${askedAt} ms` }
    },
  }
}
