/**
 * Which processes of former members can hold no lease any more, so that the leader may drop them from the record.
 * A member that was removed while it ran may return, and get a lease before the record has it again. So a process stays
 * until it reports the end of its leases, its end is proven, or the platform has missed it for a session timeout.
 */
import { entriesIn } from '../../../host/links/known-members.ts'
import { type FleetRecord, partsOf } from '../record.ts'
import type { StoreContext } from '../store-task.ts'

export class FormerProcesses {
  readonly #context: StoreContext
  #ended = new Set<string>()
  /** Since when the platform has not reported a process as running. */
  #absentSince = new Map<string, number>()

  constructor(context: StoreContext) {
    this.#context = context
  }

  get withoutLeases(): ReadonlySet<string> {
    return new Set([...this.#ended, ...this.#reported])
  }

  /** Processes without an id share one name, so their reports do not count. */
  get #reported(): string[] {
    return [...(this.#context.host.departure?.released ?? [])].filter(process => partsOf(process).id !== '')
  }

  /** A process may have returned under another leader. */
  reset(): void {
    this.#absentSince.clear()
    this.#ended.clear()
  }

  async askPlatform(record: FleetRecord | undefined, signal: AbortSignal): Promise<void> {
    const { host, store, options } = this.#context
    const listed = new Set(entriesIn(host.core.status.list).map(({ incarnation }) => incarnation))
    const reported = new Set(this.#reported)
    const former = (record?.processes ?? []).filter(
      ({ incarnation, process }) => !listed.has(incarnation) && !reported.has(process),
    )
    const states = await Promise.all(former.map(each => store.stateOf(partsOf(each.process).id, signal)))
    const now = options.clock.now()
    const before = this.#absentSince
    this.#absentSince = new Map()
    this.#ended = new Set()
    for (const [index, { process }] of former.entries()) {
      if (states[index] === 'running') continue
      const since = before.get(process) ?? now
      this.#absentSince.set(process, since)
      if (states[index] === 'ended' || now - since >= record!.sessionMs) this.#ended.add(process)
    }
  }
}
