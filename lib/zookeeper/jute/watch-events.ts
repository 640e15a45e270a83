/** ZooKeeper's numeric watch event types. The server only ever sends the state SyncConnected. */
import { ZooKeeperError } from '../../model/errors.js'
import type { WatchEvent, WatchEventType } from '../../model/messages/watch-event.js'
import { sameZxid, type Zxid } from '../../model/zxid.js'
import { NO_ZXID } from './op-codes.js'

const types: readonly WatchEventType[] = ['created', 'deleted', 'dataChanged', 'childrenChanged']

export const STATE_CONNECTED = 3

export function typeOfEvent(type: WatchEventType): number {
  return types.indexOf(type) + 1
}

/** Decodes a watch event from a server. Before ZooKeeper 3.9 it has no zxid. */
export function eventOf({ type, path }: { readonly type: number; readonly path: string }, zxid: Zxid): WatchEvent {
  const kind = types[type - 1]
  if (kind === undefined) throw new ZooKeeperError('PROTOCOL_ERROR', `no such event: ${type}`)
  return { type: kind, path, zxid: sameZxid(zxid, NO_ZXID) ? undefined : zxid }
}
