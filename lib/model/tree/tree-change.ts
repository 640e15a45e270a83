import type { Acl } from './acl.js'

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
