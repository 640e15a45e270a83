/**
 * The attempts of one change of settings, for `Settings`, for the commands and for the admin page.
 *
 * - Each attempt reads the znodes, compares them with what the caller has seen, and has the change checked. It writes
 *   if they are still unchanged.
 * - A lost connection repeats the attempt, so a member that stops fails no change (W24).
 * - key-change.ts changes keys in this way, and value-change.ts the whole value of a znode.
 */
import { hasCode, ZooKeeperError } from '../../../model/errors.ts'
import type { Change } from '../../calls/confirmation.ts'
import { isConnectionLoss, LOSSES_MAX } from '../../calls/consumer-list.ts'

/** The znodes as one attempt has read them, with the changes that are not written yet. */
interface Draft<Self> {
  readonly hasChanges: boolean
  /** Whether the write has left, so that an error may have the outcome `unknown`. */
  readonly isSent: boolean
  /** A draft that has read nothing yet. */
  anew(): Self
  write(): Promise<void>
}

/** Edits a new draft. Resolves with its check, which resolves with whether to write it. */
type Attempt<D> = (draft: D) => Promise<() => Promise<boolean>>

/** What `confirmChange` needs to know of a change that is written. */
export interface ToConfirm {
  readonly written: Change
  readonly isStillInTree: () => Promise<boolean>
}

export abstract class CheckedWrite<D extends Draft<D>> {
  /** That of the last attempt. */
  draft: D
  isWritten = false
  /** A write has had no answer. */
  isInDoubt = false
  /** The error of the first such write. */
  protected loss: ZooKeeperError | undefined
  readonly #repeatsConflicts: boolean

  /**
   * @param draft has read nothing yet
   * @param repeatsConflicts otherwise a write of another client during the check is BAD_VERSION
   */
  constructor(draft: D, repeatsConflicts: boolean) {
    this.draft = draft
    this.#repeatsConflicts = repeatsConflicts
  }

  /** Resolves when it is written, or a check has declined that. */
  async write(attempt: Attempt<D>): Promise<void> {
    for (let losses = 0; ; this.draft = this.draft.anew()) {
      const { draft } = this
      try {
        const check = await attempt(draft)
        // Otherwise the lost write has taken effect. It has also changed what the caller has seen.
        if (!this.isInDoubt || draft.hasChanges) {
          await this.requireAsSeen()
          if (!(await check())) return
          await draft.write()
        }
        this.isWritten = true
        return
      } catch (error) {
        const isOfWrite = draft.isSent && error instanceof ZooKeeperError
        if (isOfWrite && error.outcome === 'unknown') {
          this.isInDoubt = true
          this.loss ??= error
        }
        const isConflict = isOfWrite && hasCode(error, 'BAD_VERSION') && this.#repeatsConflicts
        if (!isConflict && !(isConnectionLoss(error) && losses++ < LOSSES_MAX)) throw error
      }
    }
  }

  /** Throws if the draft would overwrite a change that the caller has not seen. The write checks these reads again. */
  protected abstract requireAsSeen(): void | Promise<void>
}
