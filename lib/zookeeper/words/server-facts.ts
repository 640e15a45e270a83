/** What a peer reports of itself to four-letter words and the AdminServer: plain values, made for each question. */
import type { PeerId, SessionId } from '../../model/ids.js'
import type { Zxid } from '../../model/zxid.js'

export interface ServerFacts {
  readonly version: string
  /** Undefined while the peer serves no clients. */
  readonly mode: 'standalone' | 'leader' | 'follower' | 'observer' | 'read-only' | undefined
  /** Known once the peer leads or follows. */
  readonly leader: PeerId | undefined
  readonly zxid: Zxid
  readonly znodes: number
  /** Paths and data, roughly. */
  readonly dataBytes: number
  readonly ephemerals: number
  readonly watches: number
  readonly sessions: number
  /** Sessions known to this peer only. */
  readonly localSessions: number
  readonly uptimeMs: number
  /** Number of voters. */
  readonly quorumSize: number
  /** Undefined unless the peer leads an ensemble. */
  readonly leadership: LeadershipFacts | undefined
  /** What autopilot has to say, on a leader that has it. */
  readonly autopilot?: readonly string[]
}

export interface LeadershipFacts {
  /** Connected members. */
  readonly learners: number
  /** Connected voters that have the leader's whole history. `observers` counts the observers that have it. */
  readonly followers: number
  readonly observers: number
  /** Syncs that wait for earlier proposals. */
  readonly pendingSyncs: number
  /** Time since the peer became leader. */
  readonly uptimeMs: number
  /** Bytes of its proposals. −1 before the first one, and after a reset. */
  readonly proposalSizes: { readonly last: number; readonly min: number; readonly max: number }
}

/** Lists whose cost grows with their length. Only the words that print them ask for them. */
export interface ServerLists {
  sessions(): Iterable<{ readonly session: SessionId; readonly timeoutMs: number }>
  /** Monotonic times at which silent sessions expire, in no order. Undefined if another peer decides it. */
  deadlines(): Iterable<readonly [at: number, sessions: Iterable<SessionId>]> | undefined
  ephemerals(): Iterable<readonly [SessionId, Iterable<string>]>
  /** Sessions with the paths on which they watch the znode itself. */
  watched(): Iterable<readonly [SessionId, ReadonlySet<string>]>
  /** Digests of the state, each with the zxid of the last txn in it. Equal on all peers that have both. */
  digests(): Iterable<{ readonly zxid: Zxid; readonly digest: { readonly high: number; readonly low: number } }>
  /** Bytes on disk. */
  sizes(): Promise<{ readonly tree: number; readonly log: number }>
  /** Open files and sockets, and their limit. Undefined if the system does not tell. */
  descriptors(): Promise<{ readonly open: number; readonly max: number } | undefined>
  /** The environment of the process, by name. */
  environment(): Iterable<readonly [name: string, value: string]>
  /** The configuration, by ZooKeeper's names. */
  configuration(
    ports: Readonly<Record<'address' | 'secureAddress', { readonly port: number } | undefined>>,
    sizes: { readonly tree: number; readonly log: number },
  ): Iterable<readonly [name: string, value: string | number]>
  /** The text of /zookeeper/config. Undefined for a standalone peer. */
  membership(): string | undefined
  /** The members of the ensemble. Empty for a standalone peer. */
  members(): Iterable<MemberFacts>
  /** The last checkpoint: its last txn, and the time of that txn. Undefined if there is none. */
  checkpoint(): Promise<{ readonly zxid: Zxid; readonly time: number } | undefined>
}

export interface MemberFacts {
  readonly id: PeerId
  readonly self: boolean
  /** The address for other peers: `tcp://host:port`. */
  readonly address: string
  readonly role: 'participant' | 'observer'
  /** Whether it has a link with this peer now. */
  readonly connected: boolean
}
