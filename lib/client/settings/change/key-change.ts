/** A change of keys, for `Settings` and for `vivarium settings`. */
import { ZooKeeperError } from '../../../model/errors.ts'
import { internalsOf } from '../../session/client-internals.ts'
import { except } from '../../session/reply-error.ts'
import type { Revision } from '../revision.ts'
import { CheckedWrite, type ToConfirm } from './checked-write.ts'
import type { Key } from './key-edits.ts'
import type { SettingsDraft } from './settings-draft.ts'

/** Makes the same changes in any draft. */
export type Edit = (draft: SettingsDraft) => Promise<unknown>

interface KeyChangeOptions {
  readonly keys: readonly Key[]
  readonly revision: Revision | undefined
  readonly repeatsConflicts: boolean
}

export class KeyChange extends CheckedWrite<SettingsDraft> {
  readonly #options: KeyChangeOptions

  constructor(draft: SettingsDraft, options: KeyChangeOptions) {
    super(draft, options.repeatsConflicts)
    this.#options = options
  }

  toConfirm(edit: Edit): ToConfirm {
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

  /** W27. */
  protected async requireAsSeen(): Promise<void> {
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
