/**
 * A copy of the replica, which the peer's thread leaves behind when it ends. With it, the view of a member of `start()`
 * can be read after closing, as in the main thread.
 */

import type { ReplicaView, ViewedZnode } from '../../host/clients/replica-view.ts'
import { ZooKeeperError } from '../../model/errors.ts'

/** The copy delays closing, so a larger tree is left out. */
const ZNODES_MAX = 10_000
const BYTES_MAX = 16 * 1024 * 1024

type Znodes = ReadonlyMap<string, ViewedZnode & { readonly children: readonly string[] }>

export interface LastReplica extends Pick<ReplicaView, 'zxid' | 'digest'> {
  readonly znodes: Znodes | undefined
}

export function copyOf({ data, stat }: ViewedZnode): ViewedZnode {
  return { data: data && new Uint8Array(data), stat }
}

export function lastReplicaOf(view: ReplicaView, znodeCount: number): LastReplica {
  return { zxid: view.zxid, digest: view.digest, znodes: znodeCount > ZNODES_MAX ? undefined : znodesOf(view) }
}

export function viewOf({ zxid, digest, znodes }: LastReplica): ReplicaView {
  const find = (path: string) => {
    if (znodes !== undefined) return znodes.get(path)
    throw new ZooKeeperError('CLOSED', "the peer's thread has ended, and its tree was too large to keep")
  }
  return {
    zxid,
    digest,
    get: path => {
      const znode = find(path)
      return znode && copyOf(znode)
    },
    exists: path => find(path) !== undefined,
    children: path => find(path)?.children.slice(),
  }
}

function znodesOf(view: ReplicaView): Znodes | undefined {
  const znodes = new Map()
  const paths = ['/']
  let bytes = 0
  for (const path of paths) {
    const znode = { ...copyOf(view.get(path)!), children: view.children(path)! }
    bytes += znode.data?.length ?? 0
    if (bytes > BYTES_MAX) return undefined
    znodes.set(path, znode)
    for (const name of znode.children) paths.push(`${path === '/' ? '' : path}/${name}`)
  }
  return znodes
}
