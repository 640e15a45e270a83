/**
 * The hook by which a recipe acts during the stop of its client. Each client has one set of parts.
 * - A part names the steps that it needs. At each step, the parts are called in the order in which they were added.
 * - Only the stop of `start()` knows the application's work, so only it has `handover` and `afterWork`.
 * - No step may throw or reject.
 */
import { currentContext, type InContext } from '../async-context.ts'

type Step = () => Promise<unknown>

/** The steps are listed in the order of a stop. */
export interface StopPart {
  /** Asked when stopping begins. The step that it returns runs beside the application's work. */
  readonly handover?: () => Step | undefined
  /** Runs when the work and the requests of the application have ended. The client closes after it. */
  readonly afterWork?: Step
  /** Requests that it sends at once go ahead of the session's end. The part is removed at this call. */
  readonly beforeClose?: () => void
  /**
   * Runs when the session has ended. The `close()` of the client and that of its peer each call it and wait for it, so
   * it must be idempotent, and limit its own time.
   */
  readonly afterClose?: (() => unknown) | undefined
}

export class StopParts {
  /** With the async context for `handover` and `afterWork`, which call functions of the application. */
  readonly #parts = new Map<StopPart, InContext | undefined>()

  /** Returns a function that removes the part. */
  add(part: StopPart): () => void {
    // Each item of a queue adds parts, so a context is captured only where it is needed.
    this.#parts.set(part, part.handover || part.afterWork ? currentContext() : undefined)
    return () => void this.#parts.delete(part)
  }

  [Symbol.iterator](): Iterator<StopPart> {
    return this.#parts.keys()
  }

  /** The steps that `pick` finds in the parts, each bound to the context in which its part was added. */
  steps(pick: (part: Pick<StopPart, 'handover' | 'afterWork'>) => Step | undefined): Step[] {
    return [...this.#parts].flatMap(([part, inContext]) => {
      const step = pick(part)
      return step === undefined ? [] : () => inContext!(step)
    })
  }

  /** Also calls the parts that are added meanwhile. */
  beforeClose(): void {
    for (const part of this) {
      if (part.beforeClose === undefined) continue
      this.#parts.delete(part)
      part.beforeClose()
    }
  }
}
