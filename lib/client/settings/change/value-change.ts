/** A change of the whole value of one znode, for `vivarium set` and `delete`, and for the admin page. */
import { hasCode, ZooKeeperError } from '../../../model/errors.ts'
import { overtaken, type ProposedZnode } from '../../calls/change-check.ts'
import { changedFields, settingIn } from '../../calls/confirmation.ts'
import { acrossConnections } from '../../calls/consumer-list.ts'
import type { TransactionView } from '../../calls/transaction-view.ts'
import type { Client } from '../../client.ts'
import { internalsOf } from '../../session/client-internals.ts'
import { except } from '../../session/reply-error.ts'
import type { Stat } from '../../values/stat.ts'
import { CheckedWrite, type ToConfirm } from './checked-write.ts'

export interface WholeValue {
  readonly path: string
  /** Null deletes the znode. Undefined leaves it without data. */
  readonly data: Uint8Array | undefined | null
  /** The znode must be this one. The zxid distinguishes it from a recreated znode with the same version. */
  readonly seen?: { readonly version: number; readonly mzxid?: bigint } | undefined
  /** The caller has sent this change before, and has had no answer. */
  readonly isInDoubt?: boolean | undefined
  /** Creates the znode if it is missing. Otherwise that is NO_NODE. */
  readonly create?: (() => Promise<Stat | undefined>) | undefined
  /** Takes the place of the guarded write, for a change that rests on no read. The znode need not be readable then. */
  readonly write?: (() => Promise<Stat | undefined>) | undefined
  readonly signal?: AbortSignal | undefined
}

export class ValueChange extends CheckedWrite<ValueDraft> {
  readonly #zk: Client
  readonly #value: WholeValue
  /** The draft that has read the value which the change replaces. */
  #base: ValueDraft

  constructor(zk: Client, value: WholeValue) {
    super(new ValueDraft(zk, value), false)
    this.isInDoubt = value.isInDoubt === true
    this.#zk = zk
    this.#value = value
    this.#base = this.draft
  }

  /** Any failure after a lost write gives that loss, because the write may have taken effect. */
  async save(check: (znode: ProposedZnode) => Promise<boolean> = async () => true): Promise<void> {
    try {
      await this.write(async draft => {
        await draft.read(this.#value.write !== undefined && this.loss === undefined)
        if (this.loss === undefined) this.#base = draft
        return () => check(proposed(this.#value.path, draft.bytes, draft.before))
      })
    } catch (error) {
      throw this.loss ?? error
    }
  }

  /** A guarded write answers with no stat, so it is read back. Undefined if the znode has another value by then. */
  async writtenStat(signal = this.#value.signal): Promise<Stat | undefined> {
    if (this.draft.written !== undefined) return this.draft.written
    const now = new ValueDraft(this.#zk, { ...this.#value, signal })
    await acrossConnections(() => now.read(false))
    return now.hasChanges ? undefined : now.stat
  }

  toConfirm(signal = this.#value.signal): ToConfirm {
    const { path, data } = this.#value
    const { written } = this.draft
    const base = this.#base
    const zxid = written?.mzxid ?? internalsOf(this.#zk).lastZxidSeen()
    const isNext = written === undefined || base.stat?.version === written.version - 1
    // A repeated change must fail again, so the same value counts as a change of all its fields.
    const { fields } = proposed(path, base.bytes, isNext && base.hasChanges ? base.before : undefined)
    const isStillInTree = async (): Promise<boolean> => {
      if (written || data === null) return (await this.#zk.exists(path, { signal }))?.mzxid === written?.mzxid
      const stat = await this.writtenStat(signal)
      return stat !== undefined && stat.mzxid <= zxid
    }
    const znodes = data === null ? [] : [{ path, fields }]
    return { written: { path, isRecursive: data === null, zxid, znodes }, isStillInTree }
  }

  protected requireAsSeen(): void {
    const { path, seen, create, write } = this.#value
    const { stat } = this.draft
    // The lost write may have come before the other client's.
    if (stat?.mzxid !== this.#base.stat?.mzxid) throw overtaken(path)
    if (write !== undefined || (stat === undefined && create !== undefined)) return
    if (stat === undefined) {
      const why = seen?.mzxid === undefined ? `there is no znode ${path}` : `Another client has deleted ${path}`
      throw new ZooKeeperError('NO_NODE', why, { path })
    }
    if (seen && (stat.version !== seen.version || stat.mzxid !== (seen.mzxid ?? stat.mzxid))) throw overtaken(path)
  }
}

/** A whole value as the instances check it. */
export function proposed(path: string, data: Uint8Array | null, before: Uint8Array | undefined): ProposedZnode {
  return { path, data, fields: data === null ? [] : changedFields(settingIn(before), settingIn(data)) }
}

/** The znode as one attempt has read it. */
export class ValueDraft {
  /** Undefined if the znode is missing or hidden. */
  stat: Stat | undefined
  before: Uint8Array | undefined
  /** The stat after the write, if the write has answered with it. */
  written: Stat | undefined
  isSent = false
  /** The new value as the instances get it. Null deletes the znode. */
  readonly bytes: Uint8Array | null
  readonly #zk: Client
  readonly #value: WholeValue

  constructor(zk: Client, value: WholeValue) {
    this.#zk = zk
    this.#value = value
    this.bytes = value.data === undefined ? new Uint8Array() : value.data
  }

  anew(): ValueDraft {
    return new ValueDraft(this.#zk, this.#value)
  }

  async read(mayBeHidden: boolean): Promise<void> {
    const { path, signal } = this.#value
    const read = this.#zk.get(path, { signal, fresh: true })
    const found = await except(mayBeHidden ? ['NO_NODE', 'NO_AUTH'] : 'NO_NODE', read)
    this.stat = found?.stat
    this.before = found?.value
  }

  get hasChanges(): boolean {
    const { stat, before = new Uint8Array(), bytes } = this
    return bytes === null ? stat !== undefined : stat === undefined || Buffer.compare(before, bytes) !== 0
  }

  /** Rejects with BAD_VERSION if the znode has changed since it was read. */
  async write(): Promise<void> {
    const { path, create, write } = this.#value
    this.isSent = true
    try {
      this.written = await (write ? write() : this.stat ? this.#replace(this.stat) : create!())
    } catch (error) {
      throw !write && (hasCode(error, 'BAD_VERSION') || hasCode(error, 'NODE_EXISTS')) ? overtaken(path) : error
    }
  }

  async #replace({ mzxid }: Stat): Promise<undefined> {
    const { path, data, signal } = this.#value
    const steps = (view: TransactionView<Uint8Array>): undefined => {
      const { checks, requests } = view.recorded
      checks.push({ path, step: requests.unchangedStep(path, 'data', mzxid) })
      if (data === null) view.delete(path)
      else view.set(path, data)
    }
    return this.#zk.transact(steps, { signal, attemptsMax: 1 })
  }
}
