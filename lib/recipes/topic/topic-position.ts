/** The position of a subscriber in a topic, and its token. docs/internals/format.md has the format. */
import { ZooKeeperError } from '../../model/errors.ts'
import { fenceOf } from '../../model/fence.ts'
import type { LossyRestore } from '../../model/messages/durability.ts'
import { zxidFromBigint } from '../../model/zxid.ts'

export interface Position {
  /** Tells a folder from one that was deleted. The epoch of the last loss before the position follows, if any. */
  readonly folder: string
  readonly next: number
}

/** The folder of a position before the first message of a topic. */
export const NO_FOLDER = '0'
/** Matches no folder. */
export const LOST_FOLDER = ''

/** Throws INVALID_TOKEN. */
export function positionOf(token: string, path: string): Position {
  const [, folder, next] = /^t([0-9a-z-]{1,40})\.(-?\d{1,10})$/.exec(token) ?? []
  if (folder !== undefined) return { folder, next: Number(next) | 0 }
  throw new ZooKeeperError('INVALID_TOKEN', 'messages$: since must be the token of a record of a topic', { path })
}

export function tokenOf({ folder, next }: Position): string {
  return `t${folder}.${next}`
}

export function folderAfter(znode: string, loss: LossyRestore | undefined): string {
  return loss === undefined ? znode : `${znode}-${loss.epoch.toString(36)}`
}

/** `znode` is undefined before the first message. `loss` is an epoch, or 0. */
export function partsOf(folder: string): { readonly znode: string | undefined; readonly loss: number } {
  const [czxid, ctime, loss = '0'] = folder.split('-')
  return { znode: czxid === NO_FOLDER ? undefined : `${czxid}-${ctime}`, loss: Number.parseInt(loss, 36) }
}

/** A move to Apache ZooKeeper changes the czxid of a folder, and keeps its fence. */
export function isSameFolder(one: string, other: string): boolean {
  const withFence = (folder: string): string =>
    folder.replace(/^[0-9a-z]+/, digits => {
      const czxid = [...digits].reduce((sum, digit) => sum * 36n + BigInt(Number.parseInt(digit, 36)), 0n)
      return `${fenceOf(zxidFromBigint(czxid))}`
    })
  return withFence(one) === withFence(other)
}
