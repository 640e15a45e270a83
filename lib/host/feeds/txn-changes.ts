/**
 * Converts a txn to the changes that subscriptions deliver.
 *
 * - A multi has one change for each of its steps, in order. Checks and failed steps yield none.
 * - `seenBy` is for clients that may not read everything. They see a znode as created or deleted when an ACL change
 *   reveals or hides it.
 */
import type { CommittedChange } from '../../client/channel/subtree-feed.ts'
import { configData, endsChange } from '../../core/operations/writes/reconfig.ts'
import { CONFIG_PATH } from '../../core/tree/digest.ts'
import { bytesOfList, MEMBERS_PATH } from '../../model/members/member-list.ts'
import type { ReconfigTxn, StepTxn, Txn } from '../../model/messages/txn.ts'
import type { Acl } from '../../model/tree/acl.ts'
import type { TouchedZnode, Znode } from '../../model/tree/znode.ts'
import { type Stat, statFrom } from '../../model/tree/znode.ts'
import { bytesOfData } from '../../model/tree/znode-data.ts'
import { sameZxid, ZERO, type Zxid } from '../../model/zxid.ts'

/** A change as recorded in the log, which names the replaced version but lacks its data. */
interface LoggedChange {
  readonly kind: CommittedChange['kind']
  readonly path: string
  /** Undefined for `deleted`. */
  readonly data: Uint8Array | null | undefined
  /** The mzxid of the version before. Undefined for `created`. */
  readonly replaces: Zxid | undefined
}

/** Undefined if the log does not record which znodes the txn has deleted. */
export function loggedChanges(txn: Txn): readonly LoggedChange[] | undefined {
  if (txn.kind === 'closeSession') return txn.deletes?.map(deletion)
  if (txn.kind === 'reconfig') return listChanges(txn)
  return txn.kind === 'multi' ? txn.steps.flatMap(stepChanges) : stepChanges(txn)
}

function stepChanges(step: Txn | StepTxn): readonly LoggedChange[] {
  if (step.kind === 'setData') return [{ kind: 'changed', path: step.path, data: step.data, replaces: step.replaces }]
  if (step.kind === 'create') return [{ kind: 'created', path: step.path, data: step.data, replaces: undefined }]
  return step.kind === 'delete' ? [deletion(step)] : []
}

function listChanges(txn: ReconfigTxn): readonly LoggedChange[] {
  const replaces = sameZxid(txn.replaces, ZERO) ? undefined : txn.replaces
  const kind = replaces === undefined ? 'created' : 'changed'
  const list = { kind, path: MEMBERS_PATH, data: bytesOfList(txn.list), replaces } as const
  if (endsChange(txn)) return [list]
  return [list, { kind: 'changed', path: CONFIG_PATH, data: configData(txn.list), replaces: txn.follows }]
}

function deletion({ path, replaces }: { readonly path: string; readonly replaces: Zxid }): LoggedChange {
  return { kind: 'deleted', path, data: undefined, replaces }
}

/** The changes of a txn that was just applied, each with the data before it. */
export function appliedChanges(txn: Txn, touched: readonly TouchedZnode[]): readonly CommittedChange[] {
  if (txn.kind === 'closeSession') return touched.map(({ path, before }) => change(path, before, undefined, undefined))
  if (txn.kind !== 'multi' && touched.length === 1) {
    const only = touched[0]!
    return txn.kind === 'setAcl' ? [] : [change(only.path, only.before, only.after, statAfter(only))]
  }
  const stats = new Map(touched.map(each => [each.path, statAfter(each)]))
  const data = new Map(touched.map(({ path, before }) => [path, before && bytesOfData(before.data)]))
  return loggedChanges(txn)!.map(({ kind, path, data: written }) => {
    const previous = data.get(path)
    data.set(path, written)
    return { kind, path, data: written, previous, stat: kind === 'deleted' ? undefined : stats.get(path) }
  })
}

/** The same for a client that may read some znodes only: one change for each znode that it sees or has seen. */
export function seenBy(mayRead: (acl: Acl) => boolean, touched: readonly TouchedZnode[]): readonly CommittedChange[] {
  const changes: CommittedChange[] = []
  for (const each of touched) {
    const { path, before, after } = each
    const former = before && mayRead(before.acl) ? before : undefined
    const present = after && mayRead(after.acl) ? after : undefined
    if (former === undefined && present === undefined) continue
    if (former !== undefined && present !== undefined && sameZxid(former.mzxid, present.mzxid)) continue
    const seen = change(path, former, present, present && statAfter(each))
    changes.push(after !== undefined && present === undefined ? { ...seen, isHidden: true } : seen)
  }
  return changes
}

function statAfter({ after, numChildren }: TouchedZnode): Stat | undefined {
  return after && statFrom(after, numChildren)
}

function change(
  path: string,
  before: Znode | undefined,
  after: Znode | undefined,
  stat: CommittedChange['stat'],
): CommittedChange {
  const kind = after === undefined ? 'deleted' : before === undefined ? 'created' : 'changed'
  return { kind, path, data: after && bytesOfData(after.data), previous: before && bytesOfData(before.data), stat }
}
