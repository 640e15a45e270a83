/**
 * Znode names with a UUID, as in Curator's protected mode: `_c_<uuid>-lock-0000000007`.
 * A client finds its znode by the UUID if the answer to the create was lost.
 */

import type { ClientRandom } from '../../client/channel/retry.js'
import type { ClientInternals } from '../../client/session/client-internals.js'
import { joinPath } from '../../model/tree/path.js'
import { answered } from './scope.js'
import { type AnyClient, childrenOf } from './znodes.js'

/** A random UUID, as Curator writes it. */
export function uuid(random: ClientRandom): string {
  const hex = Array.from({ length: 4 }, () => random.uint32().toString(16).padStart(8, '0')).join('')
  return [hex.slice(0, 8), hex.slice(8, 12), `4${hex.slice(13, 16)}`, `a${hex.slice(17, 20)}`, hex.slice(20)].join('-')
}

/**
 * Like `ownPaths`, after an unanswered create. The create may still be in flight when the client has reattached.
 * After a sync it has taken effect, or never will.
 */
export async function settledPaths(
  zk: AnyClient,
  ports: ClientInternals,
  parent: string,
  prefix: string,
  signal: AbortSignal,
): Promise<string[]> {
  await answered(ports, signal, () => zk.sync(parent, { signal }))
  return ownPaths(zk, ports, parent, prefix, signal)
}

/** The children of `parent` whose names begin with `prefix`. */
export async function ownPaths(
  zk: AnyClient,
  ports: ClientInternals,
  parent: string,
  prefix: string,
  signal: AbortSignal,
): Promise<string[]> {
  const names = await childrenOf(zk, ports, parent, signal)
  return names.filter(name => name.startsWith(prefix)).map(name => joinPath(parent, name))
}
