import { VirtualClock } from '../virtual-clock.ts'

/** Virtual time that skips to the end of each wait, for code that waits between real requests, one at a time. */
export class SkippingClock extends VirtualClock {
  override schedule(afterMs: number, callback: () => void): () => void {
    queueMicrotask(() => this.advanceSync(afterMs))
    return super.schedule(afterMs, callback)
  }
}
