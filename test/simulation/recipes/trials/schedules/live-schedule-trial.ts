/**
 * K20: each process gives a schedule its own changing expression, which may be off or invalid.
 * The checker reads only the saved states, and the values that each process has emitted.
 */
import { BehaviorSubject } from 'rxjs'
import { Schedule } from '../../../../../lib/recipes/index.ts'
import type { SavedState } from '../../../../../lib/recipes/schedule/schedule-state.ts'
import { Violation } from '../../../checkers/violation.ts'
import type { MakeTrial } from '../trial.ts'

const PATH = '/recipes/live-schedule'
const STATE = `${PATH}/state`
const LEADER = `${PATH}/leader`
/** By expression, whether it makes a second due. */
const RULES = new Map<string | undefined, (second: number) => boolean>([
  ['* * * * * *', () => true],
  ['*/2 * * * * *', second => second % 2 === 0],
  ['1-59/2 * * * * *', second => second % 2 === 1],
  ['*/3 * * * * *', second => second % 3 === 0],
])
const VALID = [...RULES.keys(), undefined]
/** The checker knows the ensemble's time only from the delivery of its txns. */
const INEXACT_MS = 150

const isDue = (cron: string | undefined, time: number): boolean => RULES.get(cron)?.(time / 1000) ?? false

export const liveScheduleTrial: MakeTrial = ({ chain, random, now, clocksAgree }) => {
  /** The valid values of each caller, with the world's time of each. */
  const emitted = new Map<string, { readonly at: number; readonly cron: string | undefined }[]>()
  const lives = new WeakSet<object>()
  const begun = new Set<string>()
  let leader = { name: '', path: '', since: 0 }
  let before: SavedState | undefined
  /** The ensemble's time minus the world's. */
  let offsetMs = Number.NEGATIVE_INFINITY
  const contenders = () => (chain.now(LEADER)?.children ?? []).map(name => `${LEADER}/${name}`)
  /** The values that the leader may have had at a time of the ensemble. */
  const valuesAt = (time: number) =>
    emitted
      .get(leader.name)!
      .filter(({ at }, index, all) => {
        const until = all[index + 1]?.at ?? Number.POSITIVE_INFINITY
        return at <= time - offsetMs + INEXACT_MS && time - offsetMs - INEXACT_MS <= until
      })
      .map(({ cron }) => cron)

  function check(former: SavedState, state: SavedState): void {
    const fail = (what: string, due: number): never => {
      throw new Violation('K20', `${leader.name} ${what} the run of ${due}, from '${former.cron}' to '${state.cron}'`)
    }
    const { running } = state
    if (running === undefined) {
      for (let due = Math.floor(former.since / 1000 + 1) * 1000; due <= state.since; due += 1000)
        if ([former.cron, state.cron, ...valuesAt(due)].every(cron => isDue(cron, due))) fail('drops', due)
      return
    }
    const { due, attempt } = running
    // A write may be sent again, and a graceful stop gives an attempt back.
    if (former.running?.due === due || attempt > 1) return
    if (begun.has(`${due}`)) fail('repeats', due)
    if (!isDue(state.cron, due) || !valuesAt(due).some(cron => isDue(cron, due)))
      fail('starts, against its value,', due)
    if (!isDue(former.cron, due) && due - offsetMs < leader.since - INEXACT_MS) fail('starts at once', due)
  }

  return {
    async work(life) {
      // A client runs one job at a path.
      if (lives.has(life)) return
      lives.add(life)
      while (life.goesOn) {
        const name = `${life.name}#${emitted.size}`
        const cron$ = new BehaviorSubject(random.pick(VALID))
        const values = [{ at: Number.NEGATIVE_INFINITY, cron: cron$.value }]
        emitted.set(name, values)
        const schedule = await Schedule.open(life.zk, PATH, cron$, { name })
        const stop = new AbortController()
        const changing = (async () => {
          for (let changes = random.pick([1, 2, 5]); changes > 0 && life.goesOn; changes--) {
            await life.pause(random.between(200, 3000))
            const cron = random.pick([...VALID, 'no expression'])
            if (VALID.includes(cron)) values.push({ at: now(), cron })
            cron$.next(cron)
          }
          stop.abort()
        })()
        const job = async ({ due }: { due: Date }): Promise<void> => {
          begun.add(`${due.getTime()}`)
          await life.pause(random.withProbability(0.3) ? random.between(0, 4000) : random.waiting(100))
        }
        await life.call('run', () => schedule.run(job, { signal: stop.signal }))
        await changing
      }
    },
    committed({ changes, atMs }) {
      const [first = ''] = contenders().sort((a, b) => (chain.now(a)!.stat.czxid < chain.now(b)!.stat.czxid ? -1 : 1))
      if (first !== leader.path) leader = { name: chain.now(first)?.value ?? '', path: first, since: atMs }
      if (!changes.some(({ path }) => path === STATE)) return
      const { value, stat } = chain.now(STATE)!
      const state = JSON.parse(value) as SavedState
      offsetMs = Math.max(offsetMs, stat.mtime - atMs)
      if (before !== undefined && clocksAgree()) check(before, state)
      before = state
    },
    unsettled() {
      const left = contenders().length
      return left === 0 ? undefined : { row: 'K6', what: `${left} contenders are left of the schedule` }
    },
  }
}
