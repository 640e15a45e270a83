/** The calls of a `Client` on the znode history. */
import type { HistoryOptions, PastData, RestoreOptions, ZnodeChange, ZnodeDiff } from '../calls/history.ts'
import type { CallOptions } from '../values/client-options.ts'

/**
 * The calls of a `Client` on past states of znodes.
 *
 * - The limits of `historyKept` apply at each checkpoint. `bytes` counts replaced data and paths, and 64 bytes for each
 *   change. `ageMs` is 10 years unless it is given.
 * - History costs writes some CPU time. Changes since the last checkpoint are in memory, with up to 32 MiB of buffers.
 *   On a disk, older ones take 1 KiB of memory for each piece of up to 500 changes.
 * - If a file of the history is damaged, the history begins after it. The call that finds it gets HISTORY_PURGED.
 * - A peer that starts without a history deletes what it had kept.
 */
export interface ClientHistory<T> {
  /**
   * The changes of a znode or a subtree, the latest first: time, author, session, and the state before and after.
   * The peer keeps them with `VIVARIUM_HISTORY_PATHS` or `historyKept`.
   * Rejects with UNIMPLEMENTED if the peer keeps no history of this path, and with NO_AUTH.
   *
   * @example for (const { time, after } of await zk.history('/config')) console.log(new Date(time), after?.value)
   */
  history(path: string, options?: HistoryOptions): Promise<ZnodeChange<T>[]>

  /**
   * The value and Stat that a znode had right after a transaction. Undefined if it did not exist.
   * Rejects with UNIMPLEMENTED, NO_AUTH, and with HISTORY_PURGED if the history begins later. The message of
   * HISTORY_PURGED names the earliest zxid.
   *
   * The client needs the right to read by the ACL that the znode had then, and by its latest one. A past state has no
   * children, `pzxid` or `cversion`. What is below `/zookeeper` has no history.
   *
   * @example const before = await zk.getAt('/config', stat.mzxid - 1n)
   */
  getAt(path: string, zxid: bigint, options?: CallOptions): Promise<PastData<T> | undefined>

  /**
   * Every znode of a subtree that differs between two transactions, sorted by path. Omits znodes that this client may
   * not read. Rejects as `getAt` does.
   *
   * @example for (const { kind, path } of await zk.diff(yesterday, today, '/config')) console.log(kind, path)
   */
  diff(from: bigint, to: bigint, path: string, options?: CallOptions): Promise<ZnodeDiff<T>[]>

  /**
   * Restores a znode to its state right after a transaction: sets, creates or deletes it. With `recursive`, restores
   * the whole subtree in one `multi`. Resolves with the changed paths.
   * Missing ancestors are restored too. Ephemeral znodes and the ACLs of existing znodes are not changed.
   * Rejects with BAD_VERSION if another client sets a znode meanwhile; then nothing has changed. Also with the codes of
   * `getAt` and `multi`.
   *
   * A znode that did not exist then is deleted. If children would stay below it, the call rejects with NOT_EMPTY.
   * An entry that the `ttl` of its shared map has ended is left out. At `path`, it makes the call reject with NO_NODE.
   * So is a second item of a key in a queue, or a second delay. If nothing else differs, it rejects with NODE_EXISTS.
   *
   * @example await zk.restoreAt('/config', yesterday, { recursive: true })
   */
  restoreAt(path: string, zxid: bigint, options?: RestoreOptions): Promise<string[]>
}
