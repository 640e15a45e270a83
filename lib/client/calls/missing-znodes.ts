/**
 * Creates what a write finds missing: the znode of an upsert, and the ancestors of a create. Neither is atomic.
 * While a `set` creates its znode, the client's other upserts by `set` at that path wait. They are then sent in order.
 */
import { hasCode } from '../../model/errors.ts'
import type { CreateRequest } from '../../model/messages/request.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { parentOf } from '../../model/tree/path.ts'
import { waitFor } from '../../platform/waits.ts'
import { except } from '../session/reply-error.ts'
import type { CallScope } from '../session/session-types.ts'
import { badArguments } from '../values/client-options.ts'
import type { Stat } from '../values/stat.ts'
import { createInGroup } from './grouped-creates.ts'
import type { Requests } from './requests.ts'
import type { Created, CreateStepOptions } from './transaction.ts'

export interface UpsertChoices {
  readonly upsert?: boolean | undefined
  readonly parents?: boolean | undefined
}

/** Whether the call creates a missing znode. Throws BAD_ARGUMENTS for `parents` alone. */
export function upserts(call: string, path: string, { upsert, parents }: UpsertChoices): boolean {
  if (parents === true && upsert !== true) throw badArguments(`${call}: parents needs upsert: true`, path)
  return upsert === true
}

interface Waiter {
  readonly number: number
  readonly send: () => void
}

/** Of each client, by server path: the znodes that an upsert is creating, with the upserts that wait for that. */
const creations = new WeakMap<object, Map<string, Waiter[]>>()
let calls = 0

/** Sets a znode's data, or creates the znode if it is missing. */
export async function upsert(
  requests: Requests,
  path: string,
  data: Uint8Array | null,
  parents: boolean | undefined,
  scope: CallScope,
): Promise<Stat> {
  const number = calls++
  const { identity, clock, chroot } = requests
  const creating = creations.getOrInsertComputed(identity, () => new Map())
  const set = (within = scope) => except('NO_NODE', requests.set(path, data, undefined, within))
  const setAfter = (waiters: Waiter[]) =>
    waitFor<Promise<Stat | undefined>>(
      clock,
      { ms: scope.deadline - clock.now(), signal: scope.signal },
      // This sends nothing, and rejects as any call does at its limit.
      () => set({ ...scope, deadline: Number.NEGATIVE_INFINITY }),
      resolve => {
        let isWaiting = true
        // The error of a value that is too large belongs to this call, not to the one that sends it.
        const send = async () => set()
        waiters.push({ number, send: () => isWaiting && resolve(send()) })
        return () => (isWaiting = false)
      },
    )

  let waiters = creating.size === 0 ? undefined : creating.get(requests.path(path))
  let stat = waiters === undefined ? await set() : undefined
  if (stat !== undefined) return stat
  const key = chroot.toServer(path)
  // A call waits only once. Otherwise n calls whose creates are all refused would send n² requests.
  waiters ??= creating.get(key)
  if (waiters !== undefined) stat = await setAfter(waiters)
  while (stat === undefined) {
    const isFirst = !creating.has(key)
    if (isFirst) creating.set(key, [])
    let again: Promise<Stat | undefined>
    try {
      const created = await createMissing(requests, path, data, parents, scope)
      if (created !== undefined) return created
      again = set()
    } finally {
      if (isFirst) release(creating, key)
    }
    stat = await again
  }
  return stat
}

function release(creating: Map<string, Waiter[]>, key: string): void {
  const waiters = creating.get(key)!
  creating.delete(key)
  // An upsert whose first request was in flight may have joined after a later one.
  for (const { send } of waiters.sort((one, other) => one.number - other.number)) send()
}

/**
 * The create of an upsert or of an ancestor. Resolves with undefined if the znode exists.
 * @param scope of a call that waits for the store at its end
 */
export async function createMissing(
  requests: Requests,
  path: string,
  data: Uint8Array | null,
  parents: boolean | undefined,
  scope: CallScope,
  acl?: Acl,
): Promise<Stat | undefined> {
  const step = requests.createStep(path, data, { acl }) as CreateRequest
  let result = await createInGroup(requests, path, step, scope)
  let refusal: unknown
  if (result === 'no-parent' && parents && step.path !== '/') {
    // The missing parent may be that of another call. So a refusal counts only if this znode then lacks its own.
    await createParent(requests, path, acl, scope).catch(error => (refusal = error))
    result = await createInGroup(requests, path, step, scope)
  }
  if (result === 'exists') return undefined
  if (typeof result === 'object') return result.ctime === 0 ? withTimes(requests, path, result, scope) : result
  const created =
    parents && refusal === undefined
      ? createWithParents(requests, path, data, { acl }, scope, firstStat)
      : requests.create(path, data, { acl }, scope, firstStat)
  return except('NODE_EXISTS', created).catch(error => {
    throw hasCode(error, 'NO_NODE') ? (refusal ?? error) : error
  })
}

/** Up to Apache ZooKeeper 3.8.2, a multi does not answer with the time of its creates. */
async function withTimes(requests: Requests, path: string, created: Stat, scope: CallScope): Promise<Stat> {
  // The write has succeeded, so a failed read must not fail the call.
  const stat = await requests.exists(path, scope).catch(() => undefined)
  return stat?.mzxid === created.mzxid ? stat : created
}

/** Creates a znode and every missing ancestor. The ancestors are persistent, without data, and have the same ACL. */
export async function createWithParents<R>(
  requests: Requests,
  path: string,
  data: Uint8Array | null,
  options: CreateStepOptions,
  scope: CallScope,
  read: (created: Created) => R,
): Promise<R> {
  for (;;) {
    const created = await except('NO_NODE', requests.create(path, data, options, scope, read))
    if (created !== undefined) return created
    await createParent(requests, path, options.acl, scope)
  }
}

/** It goes bottom-up, because the client may lack the CREATE permission on ancestors that already exist. */
function createParent(requests: Requests, path: string, acl: Acl | undefined, scope: CallScope): Promise<unknown> {
  return createMissing(requests.whole, parentOf(requests.chroot.toServer(path)), null, true, scope, acl)
}

export const finalPath = (created: Created): string => created.path
const firstStat = (created: Created): Stat => created.stat
