/** Where a `Client` differs by its channel. Checks take what they expect from here, and skip nothing for a channel. */
import type { Bench, ChannelName } from './bench.ts'

const COLUMNS: readonly ChannelName[] = ['in process', 'thread', 'wire', 'Apache']

// biome-ignore format: a table
const TABLE = {
  //                  in process  thread      wire        Apache 3.8.0
  /** The scheme of a client's first identity. `super` passes every ACL; the option `identities` replaces it. */
  identity:          ['super',    'super',    'ip',       'ip'],
  /** The client closes with the peer that serves it. Otherwise its session lives until it moves or expires. */
  closesWithPeer:    [true,       true,       false,      false],
  /** `history`, `getAt`, `diff` and `restoreAt` work. Otherwise they reject with UNIMPLEMENTED. */
  history:           [true,       true,       true,       false],
  /** `change` and `reset` of settings work. Otherwise they reject with UNIMPLEMENTED. */
  checksChanges:     [true,       true,       true,       false],
  /** With `wait: false`, streams and mirrors show the replica before the first session. Otherwise they wait. */
  localReplica:      [true,       true,       false,      false],
  /** `changes$` has a record `transaction` for each change. Otherwise it has `resynchronised` for each state. */
  transactionFeed:   [true,       true,       false,      false],
  /** Whose mirrors decode a value only once: those of all clients of a peer, or those of one client. */
  mirrorsSharedBy:   ['peer',     'peer',     'client',   'client'],
  /** A mirror drops a znode as soon as a new ACL hides it. Otherwise the znode stays until the next reconnect. */
  mirrorsSeeAcls:    [true,       true,       false,      false],
  /** Paths count towards the size limit of a `multi`, beside its data. */
  frameLimit:        [false,      false,      true,       true],
  /** `exists` needs the permission to read. */
  existsNeedsRead:   [true,       true,       true,       false],
  /** Events carry the zxid of their transaction. */
  eventZxid:         [true,       true,       true,       false],
  /** The result of a `create` in a `multi` without a `set` has `ctime` and `mtime`. Otherwise they are 0. */
  multiCreateTime:   [true,       true,       true,       false],
  /** `transact` checks that a znode is missing by creating and deleting it, which watches report. */
  transactProbes:    [false,      false,      false,      true],
} as const

export function expected<Row extends keyof typeof TABLE>(row: Row, { channel }: Bench): (typeof TABLE)[Row][number] {
  return TABLE[row][COLUMNS.indexOf(channel)]!
}
