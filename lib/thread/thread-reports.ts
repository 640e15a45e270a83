/** The status and health of the peer's thread: by a blocking call, or from its last report. */

import { TimedRead } from '../host/metrics/timed-read.ts'
import type { Reports } from '../host/status/peer-inspection.ts'
import { ZooKeeperError } from '../model/errors.ts'
import { THREAD_READINGS_MS } from '../model/timing.ts'
import type { ClientClock } from '../platform/clock.ts'
import type { Report } from './messages.ts'
import type { Calls } from './promised-calls.ts'
import type { Ask } from './synchronous-reads.ts'

export function silence(waitMs: number): ZooKeeperError {
  return new ZooKeeperError('OPERATION_TIMEOUT', `the peer's thread has not answered within ${waitMs} ms`)
}

export class ThreadReports implements Reports {
  readonly #ask: Ask
  readonly #next: TimedRead<boolean>
  /** Undefined while the thread is silent. */
  #last: Report | undefined
  #mayBlock = true

  constructor(ask: Ask, calls: Calls, clock: ClientClock) {
    this.#ask = ask
    this.#next = new TimedRead(clock, THREAD_READINGS_MS, async () => {
      // The call fails if the thread has ended, which the status reports.
      this.#last = await calls.make<Report>({ kind: 'report' }).catch(() => this.#last)
      return true
    })
  }

  take(report: Report): void {
    this.#last = report
  }

  /** Throws CLOSED or OPERATION_TIMEOUT. */
  read<Name extends keyof Report>(name: Name): Report[Name] {
    if (this.#mayBlock) return this.#ask<keyof Report>(name) as Report[Name]
    if (this.#last === undefined) throw silence(THREAD_READINGS_MS)
    return this.#last[name]
  }

  async refresh(): Promise<void> {
    if ((await this.#next.read()) === undefined) this.#last = undefined
  }

  recent<T>(read: () => T): T {
    const before = this.#mayBlock
    this.#mayBlock = false
    try {
      return read()
    } finally {
      this.#mayBlock = before
    }
  }
}
