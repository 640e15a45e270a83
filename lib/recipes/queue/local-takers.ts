/** The calls of `take` in one process, in their order. The first one claims items for all, and the others wait. */
import { onAbort } from '../../platform/waits.js'
import { beforeWaiting } from '../lease/scope.js'
import type { Claim } from './queue-claim.js'
import type { RunningItems } from './running-items.js'

export interface Take {
  readonly signal: AbortSignal
  /** The items of its worker. Undefined for a call of the application. */
  readonly running: RunningItems | undefined
  /** Set from the claim for this call until its result. */
  claim: Claim | undefined
  wake: (() => void) | undefined
}

export class LocalTakers {
  readonly #takes = new Set<Take>()
  /** The calls that have not waited for another process yet. */
  readonly #new = new Set<Take>()
  /** The calls that have a claim, and have not been woken for it. */
  readonly #served: Take[] = []
  #isIdle = false

  add(take: Take): void {
    if (this.#isIdle) beforeWaiting(take.signal)
    else this.#new.add(take)
    this.#takes.add(take)
  }

  delete(take: Take): void {
    this.wakeServed(take)
    this.#takes.delete(take)
    this.#new.delete(take)
    this.#first?.wake?.()
  }

  /** Resolves when the call is the first or has a claim, or its signal has aborted. */
  async turn(take: Take): Promise<void> {
    if (take === this.#first || take.claim !== undefined || take.signal.aborted) return
    const unlisten = onAbort(take.signal, () => take.wake?.())
    await new Promise<void>(resolve => {
      take.wake = resolve
    })
    unlisten()
  }

  /** The first call wakes those that have a claim when it goes on itself, so all get their items in order. */
  wakeServed(first: Take): void {
    if (first !== this.#first) return
    for (const take of this.#served.splice(0)) take.wake?.()
  }

  /** Gives these claims to the first calls that need an item. */
  serve(claims: readonly Claim[]): void {
    for (const [index, take] of this.unserved(claims.length).entries()) {
      take.claim = claims[index]
      this.#served.push(take)
    }
  }

  /** The first calls that need an item. */
  unserved(most: number): Take[] {
    const takes: Take[] = []
    for (const take of this.#takes) {
      if (takes.length >= most) break
      if (take.claim === undefined && !take.signal.aborted) takes.push(take)
    }
    return takes
  }

  /** Runs a wait for other processes. Calls with `timeout: 0` end meanwhile. */
  async whileIdle(wait: () => Promise<void>): Promise<void> {
    for (const { signal, claim } of this.#new) {
      try {
        if (claim === undefined) beforeWaiting(signal)
      } catch {
        // That call rejects with the reason of its own signal.
      }
    }
    this.#new.clear()
    this.#isIdle = true
    try {
      await wait()
    } finally {
      this.#isIdle = false
    }
  }

  get #first(): Take | undefined {
    return this.#takes.values().next().value
  }
}
