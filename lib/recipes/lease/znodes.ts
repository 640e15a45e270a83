/** Calls that several recipes share: creating containers, listing children, and finding their own znodes. */

import { UNSORTED } from '../../client/calls/recipe-calls.ts'
import type { Created } from '../../client/calls/transaction.ts'
import type { ClientRandom } from '../../client/channel/retry.ts'
import type { Client } from '../../client/client.ts'
import { internalsOf } from '../../client/session/client-internals.ts'
import { type Codec, text } from '../../client/values/codec.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { joinPath, parentOf } from '../../model/tree/path.ts'
import { answered, Retry } from './scope.ts'

/** A client with any codec. */
// biome-ignore lint/suspicious/noExplicitAny: recipes encode what they write themselves, so any client will do
export type AnyClient = Client<any>

/** For the streams of a recipe. Any client can write below its path, and data that are not text must not end them. */
export const textOrNothing: Codec<string> = Object.freeze({ ...text, reportsInvalid: true })

/**
 * Runs `create`. If the parent of `path` is missing, creates the ancestors as containers and retries.
 * It works bottom-up, because the client may lack the permission to create the ancestors that exist.
 * Rejects with NO_NODE if the client's chroot is missing.
 *
 * @param acl of the ancestors, from `aclFor`
 */
export async function inContainers<R>(
  zk: AnyClient,
  path: string,
  signal: AbortSignal,
  create: () => Promise<R>,
  acl: Acl,
): Promise<R> {
  const retry = new Retry(internalsOf(zk), signal)
  for (;;) {
    try {
      return await create()
    } catch (error) {
      if (!hasCode(error, 'NO_NODE')) throw error
      const parent = parentOf(path)
      if (parent === '/' && (await zk.exists('/', { signal })) === undefined) throw missingChroot(path, error)
      await retry.after(error)
      const createParent = () => zk.create(parent, undefined, { container: true, ifMissing: true, acl, signal })
      if (parent !== '/') await inContainers(zk, parent, signal, createParent, acl)
    }
  }
}

export function missingChroot(path: string, cause: unknown): ZooKeeperError {
  return new ZooKeeperError('NO_NODE', `${path}: the client's chroot does not exist`, { path, cause })
}

/** What the lost answer to the creates of these znodes said. Leaves out those that are gone. */
export async function withStats(zk: AnyClient, paths: readonly string[], signal: AbortSignal): Promise<Created[]> {
  const found: Created[] = []
  for (const path of paths) {
    const stat = await answered(internalsOf(zk), signal, () => zk.exists(path, { signal }))
    if (stat !== undefined) found.push({ path, stat })
  }
  return found
}

/** The names of a znode's children. Empty if it does not exist. */
export async function childrenOf(zk: AnyClient, parent: string, signal: AbortSignal, sorts = true): Promise<string[]> {
  const options = sorts ? { signal } : { signal, [UNSORTED]: true }
  try {
    return await answered(internalsOf(zk), signal, () => zk.getChildren(parent, options))
  } catch (error) {
    if (hasCode(error, 'NO_NODE')) return []
    throw error
  }
}

const UUID_FORM = 'xxxxxxxx-xxxx-4xxx-axxx-xxxxxxxxxxxx'
const HEX_DIGITS = '0123456789abcdef'
const uuidText = Buffer.alloc(UUID_FORM.length, UUID_FORM)

/**
 * A random UUID for a znode name, as in Curator's protected mode: `_c_<uuid>-lock-0000000007`.
 * A client finds its znode by the UUID if the answer to the create was lost.
 */
export function uuid(random: ClientRandom): string {
  let bits = 0
  for (let at = 0, digits = 0; at < UUID_FORM.length; at++) {
    if (UUID_FORM[at] === '-') continue
    bits = digits++ % 8 === 0 ? random.uint32() | 0 : bits << 4
    if (UUID_FORM[at] === 'x') uuidText[at] = HEX_DIGITS.charCodeAt(bits >>> 28)
  }
  return uuidText.toString('latin1')
}

/**
 * Like `ownPaths`, after an unanswered create. The create may still be in flight when the client has reattached.
 * After a sync it has taken effect, or never will.
 */
export async function settledPaths(
  zk: AnyClient,
  parent: string,
  prefix: string,
  signal: AbortSignal,
): Promise<string[]> {
  await answered(internalsOf(zk), signal, () => zk.sync(parent, { signal }))
  return ownPaths(zk, parent, prefix, signal)
}

/** The children of `parent` whose names begin with `prefix`. */
export async function ownPaths(zk: AnyClient, parent: string, prefix: string, signal: AbortSignal): Promise<string[]> {
  const names = await childrenOf(zk, parent, signal)
  return names.filter(name => name.startsWith(prefix)).map(name => joinPath(parent, name))
}
