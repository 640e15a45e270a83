import type { Zxid } from '../zxid.js'

/** The kinds of change that a watch reports. zookeeper/jute/ has ZooKeeper's EventType numbers. */
export type WatchEventType = 'created' | 'deleted' | 'dataChanged' | 'childrenChanged'

/** The event of a watch: a znode, its change and the transaction. */
export interface WatchEvent {
  readonly type: WatchEventType
  readonly path: string
  /** The transaction's zxid. Undefined for an event that setWatches made after a reconnect. */
  readonly zxid: Zxid | undefined
}
