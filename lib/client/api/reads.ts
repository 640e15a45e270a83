/** The reads of a `Client`, with their results. */
import type { Acl } from '../../model/tree/acl.ts'
import type { ReadOptions } from '../calls/freshness.ts'
import type { MultiReadResults, ReadOp } from '../calls/transaction.ts'
import type { CallOptions } from '../values/client-options.ts'
import type { Stat } from '../values/stat.ts'

/** What `get` resolves with. */
export interface Data<T> {
  /** Undefined for a znode without data. */
  readonly value: T | undefined
  readonly stat: Stat
  /** The last transaction that the replica had applied when it replied. */
  readonly zxid: bigint
}
/** What `walk` yields. */
export interface WalkedZnode<T> extends Data<T> {
  readonly path: string
}

/** The reads of a `Client`. */
export interface ClientReads<T> {
  /**
   * A znode's value, Stat and zxid, from the connected replica. Rejects with NO_NODE, CODEC_ERROR.
   * Like every read it takes `{ atLeast: zxid }`, which waits until the replica has applied that transaction, and
   * `{ fresh: true }`, which sees every write of any client that completed before the call.
   *
   * If the transaction of `atLeast` does not come within `timeout`, the read rejects with OPERATION_TIMEOUT. Fresh
   * reads that wait at the same time share one heartbeat.
   *
   * @example const { value, stat } = await zk.get('/config')
   * @example const { value } = await zk.get('/config', { fresh: true })
   */
  get(path: string, options?: ReadOptions): Promise<Data<T>>

  /**
   * The Stat of a znode, or undefined if it does not exist.
   *
   * @example if ((await zk.exists('/config')) === undefined) …
   */
  exists(path: string, options?: ReadOptions): Promise<Stat | undefined>

  /**
   * The names of a znode's children, sorted. Rejects with NO_NODE.
   *
   * @example for (const name of await zk.getChildren('/jobs')) await zk.get(`/jobs/${name}`)
   */
  getChildren(path: string, options?: ReadOptions): Promise<string[]>

  /**
   * The paths of this session's ephemeral znodes at and below `path`, sorted.
   *
   * @example for (const path of await zk.getEphemerals('/members')) await zk.delete(path)
   */
  getEphemerals(path?: string, options?: CallOptions): Promise<string[]>

  /**
   * The number of descendants of a znode. Rejects with NO_NODE.
   *
   * @example if ((await zk.countDescendants('/jobs')) > 1000) …
   */
  countDescendants(path: string, options?: ReadOptions): Promise<number>

  /**
   * Several reads of one state: no write comes between them. Resolves with one result for each step. The result of a
   * failed step is a ZooKeeperError; the other steps are not affected.
   *
   * @example
   * const [config, jobs] = await zk.multiRead([op.get('/config'), op.getChildren('/jobs')])
   * if (!(config instanceof ZooKeeperError)) console.log(config.value)
   */
  multiRead<const Ops extends readonly ReadOp[]>(ops: Ops, options?: ReadOptions): Promise<MultiReadResults<T, Ops>>

  /**
   * Every znode of a subtree: the root first, parents before children, siblings by name. It is not a snapshot: each
   * znode is read when it is reached, and one that is deleted meanwhile is skipped. `timeout` applies to each znode.
   * Throws NO_NODE, CODEC_ERROR.
   *
   * @example for await (const { path, value } of zk.walk('/config')) console.log(path, value)
   */
  walk(path: string, options?: CallOptions): AsyncGenerator<WalkedZnode<T>, void, undefined>

  /**
   * A znode's ACL and Stat. Rejects with NO_NODE.
   *
   * @example const { acl, stat } = await zk.getAcl('/config')
   */
  getAcl(path: string, options?: ReadOptions): Promise<{ acl: Acl; stat: Stat }>

  /**
   * Waits until the connected replica has applied everything that was committed before the call. The next read of this
   * client sees every completed write of any client. Resolves with the last zxid of the replica.
   *
   * @example await zk.sync(); const { value } = await zk.get('/config')
   */
  sync(path?: string, options?: CallOptions): Promise<bigint>

  /**
   * How far this client is, as a text of at most 18 characters. It covers all that the client has written or read.
   * Send it with a message, so that the receiver can call `reach`. A `Bus` and a `GroupDispatcher` do that for you.
   *
   * @example await tokens.set(token, user); await producer.send({ token, position: zk.position() })
   */
  position(): string

  /**
   * Waits until the reads of this client have all that another client had at its `position()`. So do its mirrors,
   * shared values, maps, settings and flags, if they are live or catch up after a reconnect.
   *
   * It sends no message if the client is there already, or if the peer in this process gets there within 50 ms.
   * Otherwise the waiting calls share one `sync`. That also ends the wait for a position that is forged, or from
   * another ensemble.
   *
   * Rejects with BAD_ARGUMENTS if the text is no position, and with OPERATION_TIMEOUT after `timeout`.
   *
   * @example await zk.reach(message.position); const user = tokens.get(message.token)
   */
  reach(position: string, options?: CallOptions): Promise<void>
}
