/**
 * The attempts of one change of keys, for `Settings` and for `vivarium settings`.
 *
 * - Each attempt reads the znodes, compares the revision, has the change checked, and writes if they are unchanged.
 * - A lost connection repeats the attempt, so a member that stops fails no change (W24).
 */
import { hasCode, ZooKeeperError } from '../../../model/errors.ts'
import type { Change } from '../../calls/confirmation.ts'
import { isConnectionLoss, LOSSES_MAX } from '../../calls/consumer-list.ts'
import { internalsOf } from '../../session/client-internals.ts'
import { except } from '../../session/reply-error.ts'
import type { Revision } from '../revision.ts'
import type { Key } from './key-edits.ts'
import type { SettingsDraft } from './settings-draft.ts'

/** Makes the same changes in any draft. */
export type Edit = (draft: SettingsDraft) => Promise<unknown>

/** Edits a new draft. Resolves with its check, which resolves with whether to write it. */
type Attempt = (draft: SettingsDraft) => Promise<() => Promise<boolean>>

interface KeyChangeOptions {
  readonly keys: readonly Key[]
  readonly revision: Revision | undefined
  /** Otherwise a write of another client during the check is BAD_VERSION. */
  readonly repeatsConflicts: boolean
}

export class KeyChange {
  /** That of the last attempt. */
  draft: SettingsDraft
  isWritten = false
  /** A write has had no answer. */
  isInDoubt = false
  readonly #options: KeyChangeOptions

  /** @param draft has read nothing yet */
  constructor(draft: SettingsDraft, options: KeyChangeOptions) {
    this.draft = draft
    this.#options = options
  }

  /** Resolves when it is written, or a check has declined that. */
  async write(attempt: Attempt): Promise<void> {
    for (let losses = 0; ; this.draft = this.draft.anew()) {
      const { draft } = this
      try {
        const check = await attempt(draft)
        // The lost write has taken effect. It has also changed the revision.
        if (!this.isInDoubt || draft.hasChanges) {
          await this.#requireRevision()
          if (!(await check())) return
          await draft.write()
        }
        this.isWritten = true
        return
      } catch (error) {
        const isOfWrite = draft.isSent && error instanceof ZooKeeperError
        if (isOfWrite && error.outcome === 'unknown') this.isInDoubt = true
        const isConflict = isOfWrite && hasCode(error, 'BAD_VERSION') && this.#options.repeatsConflicts
        if (!isConflict && !(isConnectionLoss(error) && losses++ < LOSSES_MAX)) throw error
      }
    }
  }

  /** What `confirmChange` needs to know once it is written. */
  toConfirm(edit: Edit): { readonly written: Change; readonly isStillInTree: () => Promise<boolean> } {
    const { zk, path, znodes } = this.draft
    const [only] = znodes.length === 1 ? znodes : []
    // A later change of other keys has not replaced this one.
    const isStillInTree = async (): Promise<boolean> => {
      const again = this.draft.anew()
      const isSame = edit(again).then(() => !again.hasChanges)
      return (await except(['BAD_ARGUMENTS', 'FILE_INVALID'], isSame)) === true
    }
    const zxid = internalsOf(zk).lastZxidSeen()
    return { written: { path: only?.path ?? path, isRecursive: !only, zxid, znodes }, isStillInTree }
  }

  /** W27. The write checks these reads again. */
  async #requireRevision(): Promise<void> {
    const { keys, revision } = this.#options
    if (revision === undefined) return
    const { draft } = this
    const { newest, sum } = revision
    const ofKeys = await Promise.all(keys.map(({ names }) => draft.statsOf(names)))
    const isChanged = [...ofKeys.flatMap(each => each.deciding), ...draft.editedStats].some(
      stat => stat !== undefined && stat.mzxid > newest,
    )
    // The revision has no names. So any deleted znode counts for a key that could have had it.
    const mayLackZnode = ofKeys.some(({ ends }) => ends.some(stat => stat === undefined || stat.pzxid > newest))
    const lacksZnode = async (): Promise<boolean> => {
      const older = (await draft.anew().allStats()).filter(({ czxid }) => czxid <= newest)
      return older.reduce((total, { czxid }) => total + czxid, 0n) !== sum
    }
    // An ensemble that began anew counts its zxids anew.
    const isForeign = newest > internalsOf(draft.zk).lastZxidSeen()
    if (!isChanged && !isForeign && !(mayLackZnode && (await lacksZnode()))) return
    const why = `these keys of ${draft.path} have changed since that revision. Read the settings again`
    throw new ZooKeeperError('BAD_VERSION', why, { path: draft.path })
  }
}
