/** Calls that several recipes share: creating containers, and listing children. */
import type { Client } from '../../client/client.js'
import type { ClientInternals } from '../../client/session/client-internals.js'
import { hasCode } from '../../model/errors.js'
import { parentOf } from '../../model/tree/path.js'
import { answered } from './scope.js'

// biome-ignore lint/suspicious/noExplicitAny: recipes encode what they write themselves, so any client will do
export type AnyClient = Client<any>

/**
 * Creates a znode and its missing ancestors as containers, which are deleted some time after their last child.
 * It works bottom-up, because the client may lack the permission to create the ancestors that exist.
 */
export async function createContainers(zk: AnyClient, path: string, signal: AbortSignal): Promise<void> {
  const create = () => zk.create(path, undefined, { container: true, ifMissing: true, signal })
  // At the top, NO_NODE means that the client's chroot is missing.
  await (path.lastIndexOf('/') === 0 ? create() : inContainers(zk, path, signal, create))
}

/** Runs `create`. If the parent of `path` is missing, creates the ancestors as containers and retries. */
export async function inContainers<R>(
  zk: AnyClient,
  path: string,
  signal: AbortSignal,
  create: () => Promise<R>,
): Promise<R> {
  for (;;) {
    try {
      return await create()
    } catch (error) {
      if (!hasCode(error, 'NO_NODE')) throw error
      await createContainers(zk, parentOf(path), signal)
    }
  }
}

/** The names of a znode's children. Empty if it does not exist. */
export async function childrenOf(
  zk: AnyClient,
  ports: ClientInternals,
  parent: string,
  signal: AbortSignal,
): Promise<string[]> {
  try {
    return await answered(ports, signal, () => zk.getChildren(parent, { signal }))
  } catch (error) {
    if (hasCode(error, 'NO_NODE')) return []
    throw error
  }
}
