/** Runs a load in one member, and sends the times of its calls to the command. */
import { hasCode } from '../../model/errors.ts'
import type { Load } from './loads.ts'
import { closedLoop, monotonicMs, openLoop, type StartCall } from './loops.ts'
import { failure } from './modules.ts'
import type { Calls, FromProcess, Run, RunEnd } from './protocol.ts'

const SEND_EVERY_MS = 100
/** Late calls of an open loop may still start for this long after the end. So a stall at the end counts too. */
const CATCH_UP_MS = 2000
/** The time that calls in flight get after a signal or a failure. */
const STOP_MS = 1000
/** These say that the ensemble is down or busy, and are counted. Any other error is a fault of the load. */
const OUTAGES = [
  'CONNECTION_LOSS',
  'SESSION_EXPIRED',
  'LEASE_LOST',
  'OPERATION_TIMEOUT',
  'OVERLOADED',
  'THROTTLED_OP',
] as const

interface InFlight {
  readonly n: number
  readonly startedAt: number
  done(): void
}

export class Generator {
  readonly load: Load
  readonly #name: string
  readonly #member: number
  readonly #members: number
  readonly #send: (message: FromProcess) => void
  /** The oldest comes first. */
  readonly #inFlight = new Set<InFlight>()
  #times: number[] = []
  #errors: Calls['errors'][number][] = []
  /** The number of the next call. No other member has it, and it goes on from the warm-up. */
  #next: number
  #lastRun: Promise<RunEnd> | undefined
  #stoppedAt = Infinity

  constructor(name: string, load: Load, member: number, members: number, send: (message: FromProcess) => void) {
    this.load = load
    this.#name = name
    this.#member = member
    this.#members = members
    this.#send = send
    this.#next = member - 1
  }

  /** After the last start of a call, it waits `callMsMax` for those in flight. A call that throws stops it. */
  run(run: Run): Promise<RunEnd> {
    this.#lastRun = this.#run(run)
    return this.#lastRun
  }

  /** No further call starts. */
  stop(): Promise<RunEnd> | undefined {
    this.#stoppedAt = Math.min(this.#stoppedAt, monotonicMs())
    return this.#lastRun
  }

  async #run(run: Run): Promise<RunEnd> {
    const [begun, cpu, loop] = [monotonicMs(), process.cpuUsage(), performance.eventLoopUtilization()]
    const peakRss = rssMeter()
    this.#times = []
    this.#errors = []
    // Above the capacity, the warm-up leaves calls behind. They stand for the first calls of this run.
    const leftOver = [...this.#inFlight]
    let started = 0
    let timer: NodeJS.Timeout | undefined
    await new Promise<unknown>(resolve => {
      timer = setInterval(() => {
        this.#flush(peakRss())
        const afterStop = this.#stoppedAt + (this.#inFlight.size > 0 ? STOP_MS : 0)
        if (monotonicMs() > Math.min(afterStop, begun + run.ms + CATCH_UP_MS + run.callMsMax)) resolve(undefined)
      }, SEND_EVERY_MS)
      this.#loop(run, (since, done) => {
        if (this.#stoppedAt < Infinity) return
        started++
        const call = leftOver.pop()
        if (call === undefined) this.#call(since, done)
        else if (this.#inFlight.has(call)) call.done = done
        else queueMicrotask(done)
      }).then(resolve)
    })
    clearInterval(timer)
    this.#flush(peakRss())
    const { user, system } = process.cpuUsage(cpu)
    const due = this.#dueWithin(Math.min(run.ms, this.#stoppedAt - begun - CATCH_UP_MS), run.rate ?? 0)
    return {
      notStarted: Math.max(0, due - started),
      unfinished: this.#inFlight.size,
      cpuMs: (user + system) / 1000,
      loopBusy: performance.eventLoopUtilization(loop).utilization,
    }
  }

  #call(since: number, done: () => void): void {
    const call = { n: this.#next, startedAt: monotonicMs(), done }
    this.#next += this.#members
    this.#inFlight.add(call)
    this.load.call(call.n).then(
      result => {
        const end = this.load.timesItself ? (result as number) : monotonicMs()
        this.#times.push(end, end - since)
        this.#inFlight.delete(call)
        call.done()
      },
      error => {
        if (OUTAGES.some(code => hasCode(error, code))) this.#errors.push({ at: monotonicMs(), message: error.message })
        else {
          this.#send({ kind: 'failed', message: failure(`${this.#name} has thrown in call ${call.n}`, error).message })
          void this.stop()
        }
        this.#inFlight.delete(call)
        call.done()
      },
    )
  }

  #flush(rssBytes: number): void {
    const [first] = this.#inFlight
    const oldest = first && { n: first.n, startedAt: first.startedAt }
    const times = Float64Array.from(this.#times.splice(0))
    this.#send({ kind: 'calls', member: this.#member, times, errors: this.#errors.splice(0), oldest, rssBytes })
  }

  #loop({ rate, inFlight, ms }: Run, start: StartCall): Promise<unknown> {
    const end = monotonicMs() + ms
    if (rate === undefined) return closedLoop(inFlight, now => now >= end, start)
    const schedule = {
      perSecond: rate / this.#members,
      count: this.#dueWithin(ms, rate),
      afterMs: (1000 * (this.#member - 1)) / rate,
      inFlightMax: inFlight,
      msMax: ms + CATCH_UP_MS,
    }
    return openLoop(schedule, start)
  }

  /** The members take turns in one schedule. */
  #dueWithin(ms: number, rate: number): number {
    return Math.ceil((Math.ceil((rate * ms) / 1000) - (this.#member - 1)) / this.#members)
  }
}

/** The system's own peak misses no short rise, but may be that of an earlier load. So it counts once it has grown. */
function rssMeter(): () => number {
  const before = process.resourceUsage().maxRSS
  return () => {
    const { maxRSS } = process.resourceUsage()
    return maxRSS > before ? 1024 * maxRSS : process.memoryUsage.rss()
  }
}
