/**
 * Workers and schedules that stop gracefully all the time, and operators that remove the items that hang.
 * - K30: no job begins after the stop. A running one has 4 s before its signal aborts, and is done if it returns.
 * - K31: `close()` waits for the jobs that have `zk.signal`.
 * - K32: a removed item holds no slot, so its worker can end.
 */
import { internalsOf } from '../../../../../lib/client/session/client-internals.ts'
import { text } from '../../../../../lib/client/values/codec.ts'
import { hasCode } from '../../../../../lib/model/errors.ts'
import { type Lease, Queue, type QueueItem, Schedule } from '../../../../../lib/recipes/index.ts'
import { Violation } from '../../../checkers/violation.ts'
import { type Life, PATIENT_MS } from '../../life.ts'
import type { MakeTrial } from '../trial.ts'

const QUEUE = '/recipes/stopped-jobs'
const SCHEDULE = '/recipes/stopped-schedule'
const FINISH_MS = 4000
const DURATIONS_MS = [10, 100, 1000, 3000, 6000]
const PUTS_MAX = 40
/** When the work is over, a worker ends within this time: its stop, its last jobs, and their writes. */
const END_MS = 12_000

/** One call of `work` or `run`. */
interface Call {
  readonly life: Life
  readonly signal: AbortSignal
  /** On the client's clock. */
  stoppedAt: number
  /** The jobs that have returned with their signal not aborted. */
  readonly returned: { readonly name: string; readonly lease: Lease }[]
  cancelWatch?: () => void
  /** The jobs that hold a slot. */
  readonly running: Set<Lease>
}

export const jobStopsTrial: MakeTrial = world => {
  const { random } = world
  /** By the name of a job: the fence of its last beginning, and that of the one that must stay its last. */
  const [begun, done] = [new Map<string, number>(), new Map<string, number>()]
  const calls = new Set<Call>()
  let puts = 0

  const checkDone = (name: string): void => {
    if (begun.get(name)! > (done.get(name) ?? Number.POSITIVE_INFINITY))
      throw new Violation('K30', `${name} has returned in time, and runs again`)
  }

  /** Resolves with whether the time has passed before the signal aborted. */
  const sleep = (life: Life, ms: number, signal: AbortSignal): Promise<boolean> =>
    new Promise(resolve => {
      const cancel = life.process.after(ms, () => resolve(!signal.aborted))
      signal.addEventListener('abort', () => {
        cancel()
        resolve(false)
      })
      if (signal.aborted) resolve(false)
    })

  const watchEnd = (call: Call, overMs = 0): void => {
    call.cancelWatch = call.life.process.after(1000, () => {
      if (overMs < END_MS) return watchEnd(call, call.life.goesOn ? 0 : overMs + 1000)
      void world.noting(() => Promise.reject(new Violation('K32', `a removed item holds a slot of ${call.life.name}`)))
    })
  }

  const runJob = async (call: Call, name: string, lease: Lease, hangs: boolean): Promise<void> => {
    const { life } = call
    const { signal } = lease
    const { clock } = internalsOf(life.zk)
    void world.noting(async () => {
      if (call.signal.aborted) throw new Violation('K30', `${name} begins after the stop of ${life.name}`)
      if (!lease.whyEnded) begun.set(name, Math.max(lease.fence, begun.get(name) ?? 0))
      checkDone(name)
    })
    call.running.add(lease)
    const hasFinished = await sleep(life, hangs ? PATIENT_MS : random.pick(DURATIONS_MS), signal)
    call.running.delete(lease)
    if (hasFinished) return void call.returned.push({ name, lease })
    const afterMs = clock.now() - call.stoppedAt
    void world.noting(async () => {
      // The timers of a clock that drifts may be a little early.
      if (!hasCode(signal.reason, 'LEASE_LOST') && afterMs < FINISH_MS - 1)
        throw new Violation('K30', `the signal of ${name} aborts ${afterMs} ms after the stop`)
    })
    if (!hangs || !signal.reason.message.includes('its znode was deleted')) throw signal.reason
    if (calls.has(call) && call.cancelWatch === undefined) watchEnd(call)
    await new Promise(() => undefined)
  }

  const stopAgainAndAgain = async (life: Life, run: (call: Call) => Promise<void>): Promise<void> => {
    const internals = internalsOf(life.zk)
    while (life.goesOn) {
      const stop = new AbortController()
      const [signal, stoppedAt] = [AbortSignal.any([stop.signal, life.zk.signal]), Number.POSITIVE_INFINITY]
      const call: Call = { life, signal, stoppedAt, returned: [], running: new Set() }
      signal.addEventListener('abort', () => {
        call.stoppedAt = internals.clock.now()
      })
      const cancel = life.process.after(random.between(0, 2500), () => stop.abort())
      calls.add(call)
      const hasResolved = await life.call('a stopped call', () => run(call).then(() => true))
      calls.delete(call)
      call.cancelWatch?.()
      cancel()
      // While the session lasts, the outcome of a job reaches the tree.
      for (const { name, lease } of hasResolved ? call.returned : []) {
        if (lease.session !== internals.session || hasCode(lease.whyEnded, 'LEASE_LOST')) continue
        done.set(name, lease.fence)
        checkDone(name)
      }
      await life.pause(1)
    }
  }

  const closeSometime = async (life: Life): Promise<void> => {
    do await life.pause(random.between(0, 1000))
    while (life.goesOn && random.withProbability(0.8))
    if (!life.goesOn) return
    const own = [...calls].filter(call => call.life === life && !call.signal.aborted)
    const held = own.flatMap(({ running }) => [...running]).filter(lease => !lease.whyEnded)
    life.end()
    const closing = life.zk.close()
    if (held.some(lease => lease.whyEnded)) throw new Violation('K31', `close() of ${life.name} cuts a job short`)
    await life.call('close', () => closing)
  }

  const operate = async (life: Life, queue: Queue<string>): Promise<void> => {
    const limits = { timeout: PATIENT_MS }
    const codes = ['SESSION_EXPIRED', 'CONNECTION_LOSS']
    while (life.goesOn) {
      const value = random.withProbability(0.2) ? 'hangs' : 'ends'
      if (puts++ < PUTS_MAX) await life.call('put', () => queue.put(value, limits), codes)
      const running = await life.call('items', () => queue.items({ status: 'running', ...limits }), codes)
      const stuck = running?.find(item => item.value === 'hangs')
      if (stuck) await life.call('remove', () => queue.remove(stuck, { running: true, ...limits }), codes)
      await life.pause(random.waiting(1000))
    }
  }

  return {
    async work(life) {
      const queue = new Queue<string>(life.zk.withCodec(text), QUEUE, { name: life.name })
      const work = (call: Call) => {
        const handle = ({ id, lease, value }: QueueItem<string>) => runJob(call, id, lease, value === 'hangs')
        return queue.work(handle, { signal: call.signal, concurrency: 2 })
      }
      const run = async (call: Call) => {
        const schedule = await Schedule.open(life.zk, SCHEDULE, '* * * * * *', {
          name: `${life.name} ${random.uint32()}`,
        })
        // A step of the clock can bring an earlier run back.
        const nameOf = (due: Date, { fence }: Lease) =>
          `the run of ${world.clocksAgree() ? due.getTime() : `${due.getTime()} under ${fence}`}`
        const job = ({ due, lease }: { due: Date; lease: unknown }) =>
          runJob(call, nameOf(due, lease as Lease), lease as Lease, false)
        await schedule.run(job, { signal: call.signal })
      }
      const stops = [work, run].map(each => stopAgainAndAgain(life, each))
      await Promise.all([operate(life, queue), closeSometime(life), ...stops])
      // Until it is closed, an expired client keeps a timer to report the function that hangs.
      if (internalsOf(life.zk).session === undefined) await life.zk.close()
    },
  }
}
