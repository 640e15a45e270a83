/**
 * Measures the event loop, the garbage collector and the heap of the thread in which it runs.
 *
 * - It starts with its first reading, so an application that reads no metrics has neither its timer nor its observer.
 * - `stop()` removes both. There are no readings afterwards.
 */
import { constants, type PerformanceEntry, PerformanceObserver, performance } from 'node:perf_hooks'
import { getHeapStatistics } from 'node:v8'
import type { Clock } from '../../platform/clock.ts'
import { Histogram, histogram, type Reading, value } from './readings.ts'

const SAMPLE_MS = 50

const KINDS = new Map([
  [constants.NODE_PERFORMANCE_GC_MAJOR, 'major'],
  [constants.NODE_PERFORMANCE_GC_INCREMENTAL, 'incremental'],
  [constants.NODE_PERFORMANCE_GC_WEAKCB, 'weakcb'],
] as const)

export class RuntimeMeter {
  readonly #clock: Pick<Clock, 'now' | 'schedule'>
  readonly #thread: string
  readonly #delays = new Histogram()
  readonly #pauses = {
    minor: new Histogram(),
    major: new Histogram(),
    incremental: new Histogram(),
    weakcb: new Histogram(),
  }
  #observer: PerformanceObserver | undefined
  #cancelSample: (() => void) | undefined
  #stopped = false

  constructor(clock: Pick<Clock, 'now' | 'schedule'>, thread: 'application' | 'peer') {
    this.#clock = clock
    this.#thread = thread
  }

  *read(): Generator<Reading> {
    if (this.#stopped) return
    if (this.#observer === undefined) this.#start()
    const thread = this.#thread
    const heap = getHeapStatistics()
    yield histogram('vivarium_event_loop_delay_seconds', this.#delays, { thread })
    yield value('vivarium_event_loop_busy_seconds_total', performance.eventLoopUtilization().active / 1000, { thread })
    for (const [kind, pauses] of Object.entries(this.#pauses))
      yield histogram('vivarium_gc_duration_seconds', pauses, { thread, kind })
    yield value('vivarium_heap_used_bytes', heap.used_heap_size, { thread })
    yield value('vivarium_heap_limit_bytes', heap.heap_size_limit, { thread })
  }

  stop(): void {
    this.#stopped = true
    this.#observer?.disconnect()
    this.#cancelSample?.()
  }

  #start(): void {
    this.#observer = new PerformanceObserver(list => {
      for (const entry of list.getEntries()) this.#pauses[kindOf(entry)].observe(entry.duration)
    })
    this.#observer.observe({ entryTypes: ['gc'] })
    this.#sample()
  }

  #sample(): void {
    const dueAt = this.#clock.now() + SAMPLE_MS
    this.#cancelSample = this.#clock.schedule(SAMPLE_MS, () => {
      this.#delays.observe(Math.max(0, this.#clock.now() - dueAt))
      this.#sample()
    })
  }
}

/** V8 has several collectors for the young generation, and Node.js has a constant for only one of them. */
function kindOf(entry: PerformanceEntry): 'minor' | 'major' | 'incremental' | 'weakcb' {
  return KINDS.get((entry as unknown as { readonly detail: { readonly kind: number } }).detail.kind) ?? 'minor'
}
