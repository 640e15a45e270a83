import type { MemoryGauge } from '../../../lib/platform/memory-gauge.ts'

/** A heap and a process whose use a test sets, in percent of their limits. */
export class FakeGauge implements MemoryGauge {
  live = 10
  garbage = 0
  kept = 10
  process = 10
  bytesPerPercent = 1024 * 1024
  collections = 0

  heap() {
    const bytes = this.bytesPerPercent
    return { used: (this.live + this.garbage) * bytes, kept: this.kept * bytes, limit: 100 * bytes }
  }

  resident() {
    return { used: this.process * this.bytesPerPercent, limit: 100 * this.bytesPerPercent }
  }

  async collect(): Promise<void> {
    this.collections++
    this.garbage = 0
    this.kept = this.live
  }
}
