/** Calls that several recipes make: znodes in containers, and lists of children. */
import type { Client } from '../../client/client.js'
import type { ClientPorts } from '../../client/session/client-internals.js'
import { hasCode } from '../../model/errors.js'
import { parentOf } from '../../model/tree/path.js'
import { answered } from './scope.js'

// biome-ignore lint/suspicious/noExplicitAny: recipes encode what they write themselves, so any client will do
export type AnyClient = Client<any>

/**
 * Creates a znode and its missing ancestors as containers. They disappear some time after their last child.
 * It works upwards, because the client may lack the permission to create the ancestors that exist.
 */
export async function createContainers(zk: AnyClient, path: string, signal: AbortSignal): Promise<void> {
  const create = () => zk.create(path, undefined, { container: true, ifMissing: true, signal })
  // At the top, NO_NODE means that the client's chroot is missing.
  await (path.lastIndexOf('/') === 0 ? create() : inContainers(zk, path, signal, create))
}

/** Creates something at `path`. If its parent is missing, creates the ancestors as containers first. */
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

/** The names of a znode's children. None if it does not exist. */
export async function childrenOf(
  zk: AnyClient,
  ports: ClientPorts,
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
