/**
 * Calls that may send several requests: `create` with `parents`, `set` with `upsert`, recursive `delete`, and `walk`.
 * Those variants are not atomic.
 *
 * - All steps of a call share its deadline and signal, so every loop ends.
 * - Other clients may change the tree between two steps. If a step fails for that reason, the call reads again.
 */

import { hasCode } from '../../model/errors.ts'
import { joinPath } from '../../model/tree/path.ts'
import { isTicketPath } from '../../model/tree/ticket-paths.ts'
import type { CreateOptions, DeleteOptions, SetOptions } from '../api/writes.ts'
import { except } from '../session/reply-error.ts'
import type { CallScope } from '../session/session-types.ts'
import { badArguments } from '../values/client-options.ts'
import type { Stat } from '../values/stat.ts'
import { createWithParents, finalPath, upsert, upserts } from './missing-znodes.ts'
import type { Bytes, Fallback, Requests } from './requests.ts'

const REQUESTS_AT_ONCE = 100

export function create(
  requests: Requests,
  path: string,
  data: Uint8Array | null,
  options: CreateOptions,
  scope: CallScope,
): Promise<string> {
  const fallback = options.ifMissing === true ? ({ code: 'NODE_EXISTS', result: path } as const) : undefined
  if (options.parents !== true) return requests.create(path, data, options, scope, finalPath, fallback)
  const work = () =>
    withFallback(fallback, createWithParents(requests, path, data, ownOptions(options), scope, finalPath))
  return requests.storedAtEnd('create', path, scope, work)
}

export function set(
  requests: Requests,
  path: string,
  data: Uint8Array | null,
  options: SetOptions,
  scope: CallScope,
): Promise<Stat> {
  if (!upserts('set', path, options)) return requests.set(path, data, options.version, scope)
  if (options.version !== undefined) throw badArguments('set: upsert and version exclude each other', path)
  return requests.storedAtEnd('set', path, scope, () => upsert(requests, path, data, options.parents, scope))
}

export function remove(requests: Requests, path: string, options: DeleteOptions, scope: CallScope): Promise<void> {
  // Validates the path before a recursive delete removes anything.
  requests.deleteStep(path)
  const fallback = options.ifExists === true ? ({ code: 'NO_NODE', result: undefined } as const) : undefined
  if (options.recursive !== true) return requests.delete(path, options.version, scope, fallback)
  const work = () => withFallback(fallback, deleteSubtree(requests, path, options.version, scope))
  return requests.storedAtEnd('delete', path, scope, work)
}

/**
 * Deletes the descendants, deepest first, then the znode. Repeats if children appeared meanwhile.
 * A server checks the version before the children, so a wrong version deletes nothing.
 */
async function deleteSubtree(
  requests: Requests,
  path: string,
  version: number | undefined,
  scope: CallScope,
): Promise<void> {
  for (let hasExisted = false; ; hasExisted = true) {
    const deleting = requests.delete(path, version, scope)
    // The leader may remove a container as soon as this call has emptied it.
    const gone = (hasExisted ? except('NO_NODE', deleting) : deleting).then(() => true)
    if ((await except('NOT_EMPTY', gone)) === true) return
    const below = (await descendantsOf(requests, path, scope)).reverse()
    for (let first = 0; first < below.length; first += REQUESTS_AT_ONCE) {
      const some = below.slice(first, first + REQUESTS_AT_ONCE)
      // The deletes are pipelined, so they still take effect in this order.
      await Promise.all(
        some.map(found => except('NOT_EMPTY', except('NO_NODE', requests.delete(found, undefined, scope)))),
      )
    }
  }
}

/**
 * Yields every znode of a subtree: parents before their children, siblings by name.
 * Skips a znode that is deleted during the walk.
 */
export async function* walkSubtree(
  requests: Requests,
  root: string,
  scope: () => CallScope,
): AsyncGenerator<{ readonly path: string; readonly bytes: Bytes }> {
  const ahead = [root]
  for (let path = ahead.pop(); path !== undefined; path = ahead.pop()) {
    if (isTicketPath(path)) continue
    const both = scope()
    const read = requests.get(path, both, same)
    const [bytes, children] = await Promise.all([
      path === root ? read : except('NO_NODE', read),
      except('NO_NODE', requests.children(path, both)),
    ])
    if (bytes === undefined) continue
    yield { path, bytes }
    for (const child of (children ?? []).reverse()) ahead.push(joinPath(path, child))
  }
}

/** Parents before their children. Many znodes are listed in one round trip. */
async function descendantsOf(requests: Requests, root: string, scope: CallScope): Promise<string[]> {
  const paths = [root]
  for (let first = 0; first < paths.length;) {
    const some = paths.slice(first, first + REQUESTS_AT_ONCE)
    first += some.length
    const lists = await Promise.all(some.map(path => except('NO_NODE', requests.children(path, scope))))
    for (const [at, names = []] of lists.entries()) for (const name of names) paths.push(joinPath(some[at]!, name))
  }
  return paths.slice(1)
}

/** Copies the options, because later steps of the call read them and the application may change them meanwhile. */
function ownOptions({ ephemeral, sequential, container, ttl, acl }: CreateOptions): CreateOptions {
  return { ephemeral, sequential, container, ttl, acl: Array.isArray(acl) ? acl.map(entry => ({ ...entry })) : acl }
}

function withFallback<R>(fallback: Fallback<R> | undefined, call: Promise<R>): Promise<R> {
  if (fallback === undefined) return call
  return call.catch((error: unknown) => {
    if (hasCode(error, fallback.code)) return fallback.result
    throw error
  })
}

const same = (bytes: Bytes): Bytes => bytes
