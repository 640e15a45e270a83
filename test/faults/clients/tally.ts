/** What the applications of client-run.ts share: violations, counts, unsettled promises and the holder of the lock. */
import type { Lease } from '../../../lib/recipes/index.ts'

export class Tally {
  readonly violations: string[] = []
  readonly counts = new Map<string, number>()
  readonly unsettled = new Set<{ readonly what: string }>()
  /** A fault is active. */
  isFaulty = false
  #holder: { readonly name: string; readonly lease: Lease } | undefined

  count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1)
  }

  watch<R>(what: string, promise: Promise<R>): Promise<R> {
    const entry = { what }
    this.unsettled.add(entry)
    return promise.finally(() => this.unsettled.delete(entry))
  }

  granted(name: string, lease: Lease): void {
    if (lease.signal.aborted) return
    if (this.#holder?.lease.signal.aborted === false)
      this.violations.push(`K3: ${name} gets the lock while ${this.#holder.name} holds it`)
    this.#holder = { name, lease }
    this.count('locks')
  }
}
