import type { Acl } from '../tree/acl.ts'
import type { Zxid } from '../zxid.ts'

/** The kinds of change that a watch reports. zookeeper/jute/ has ZooKeeper's EventType numbers. */
export type WatchEventType = 'created' | 'deleted' | 'dataChanged' | 'childrenChanged'

/** The event of a watch: a znode, its change and the transaction. */
export interface WatchEvent {
  readonly type: WatchEventType
  readonly path: string
  /** The transaction's zxid. Undefined for an event that setWatches made after a reconnect. */
  readonly zxid: Zxid | undefined
  /** @internal The children of a deleted znode's parent after the transaction, if the watch has asked for them. */
  readonly siblings?: readonly string[]
}

/** A list of so many children costs about as much as a read of one znode. An event has no more `siblings`. */
export const SHORT_LIST_MAX = 32

/** One change that a txn made to the tree. Watch events are made from these, in the order of the changes. */
export interface TreeChange {
  readonly type: 'created' | 'deleted' | 'dataChanged'
  readonly path: string
  /**
   * The znode's ACL after the change, or its last one if it was deleted. It decides which clients may see the event.
   * Applying a txn always sets it.
   */
  readonly acl?: Acl
}
