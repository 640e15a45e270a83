/**
 * Warns when the application's heap nears its limit, beside a peer in its own thread. Mirrors and shared maps keep
 * their values in that heap.
 * - It reviews the heap after each full collection of V8, and needs no timer.
 * - It never collects, and refuses nothing.
 */
import { causeFields, type HealthCause, warningCause } from '../../model/health-causes.ts'
import type { Logger } from '../../platform/logger.ts'
import type { MemoryGauge } from '../../platform/memory-gauge.ts'
import { figures, HEAP_RESUMES_BELOW, warningBytes } from './memory-watch.ts'

export class ApplicationHeap {
  readonly #logger: Logger
  #gauge: Pick<MemoryGauge, 'heap'> | undefined
  #isNear = false

  /** @param gaugeOf makes a gauge that calls back after each full collection */
  constructor(logger: Logger, gaugeOf: (collected: () => void) => Pick<MemoryGauge, 'heap'>) {
    this.#logger = logger
    this.#gauge = gaugeOf(() => this.review())
  }

  stop(): void {
    this.#gauge = undefined
  }

  /** Logs the start or the end of the warning, and returns it while it lasts. */
  review(): HealthCause | undefined {
    const heap = this.#gauge?.heap()
    if (heap === undefined) return undefined
    const [{ kept, limit }, wasNear] = [heap, this.#isNear]
    const message = `the application's heap nears its limit: ${figures({ used: kept, limit })}`
    this.#isNear = kept >= warningBytes(limit) - (wasNear ? HEAP_RESUMES_BELOW * limit : 0)
    if (this.#isNear && !wasNear) this.#logger.warn(message, causeFields('memory-low'))
    if (wasNear && !this.#isNear) this.#logger.info("the application's heap has room again", { resolved: 'memory-low' })
    return this.#isNear ? warningCause('memory-low', message) : undefined
  }
}
