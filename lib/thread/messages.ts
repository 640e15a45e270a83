/**
 * The messages between the application's thread and the peer's. Each survives a structured clone.
 * The application's side assigns the `id` of each attachment, feed and call.
 */
import type { AttachOptions, ChannelReceiver, ReplicaProgress } from '../client/channel/channel.ts'
import type { CommittedTransaction, FollowedZnode, FollowOptions } from '../client/channel/subtree-feed.ts'
import type { AuditEvent } from '../host/clients/audit.ts'
import type { Addresses } from '../host/running-peer.ts'
import type { Question } from '../host/status/peer-inspection.ts'
import type { ErrorCode, Outcome } from '../model/errors.ts'
import type { Health, HealthCause } from '../model/health-causes.ts'
import type { ClientRequest, LookUpRequest } from '../model/messages/request.ts'
import type { Response } from '../model/messages/response.ts'
import type { WatchEvent } from '../model/messages/watch-event.ts'
import type { Identities } from '../model/tree/acl.ts'
import type { Zxid } from '../model/zxid.ts'
import type { Certificates } from '../platform/auth/client-tls.ts'
import type { LogLevel } from '../platform/logger.ts'
import type { RelayedSpan } from '../platform/tracing/leader-spans.ts'
import type { Packed, PackedStatus } from './packed.ts'
import type { CrossingOptions } from './thread-options.ts'
import type { LastReplica } from './view/last-replica.ts'

type Message<Kind extends string, Fields = unknown> = { readonly kind: Kind } & Readonly<Fields>
type About<Kind extends string, Fields = unknown> = Message<Kind, { id: number } & Fields>

/** Undefined grants all rights. */
export type Rights = Identities | undefined

/** `embedded` is false for a client in another process. */
export type Caller = { identities: Rights; embedded?: boolean }

export type Report = { status: PackedStatus; health: Health }

export type Call =
  | Message<'history', { identities: Rights; method: 'at' | 'changes' | 'differences'; given: readonly unknown[] }>
  | Message<'readReplica', { identities: Rights; request: LookUpRequest }>
  | Message<'nextProgress', { known: ReplicaProgress }>
  | Message<'readings'>
  | Message<'report'>
  | Message<'inspect', { question: Question }>
  | Message<'leave', { timeoutMs: number | undefined }>
  | Message<'certificates', { changes: Certificates }>

export type ToPeer =
  /** The first message. `opener` is the application's call site. */
  | Message<'open', { options: CrossingOptions; opener: string }>
  | About<'attach', Caller & { options: AttachOptions; heldUntil: SharedArrayBuffer; heartbeat: SharedArrayBuffer }>
  | About<'request', { cxid: number; request: ClientRequest }>
  | About<'detach'>
  | About<'follow', { identities: Rights; path: string; options: FollowOptions }>
  | About<'unfollow'>
  | (Call & { readonly id: number })
  | About<'seeds', { seeds: readonly string[] }>
  | About<'noSeeds', { error: Packed }>
  | Message<'lockHeld', { process: string }>
  | Message<'lockFailed', { why: string }>
  | Message<'ownEndFound'>
  | Message<'abortJoining'>
  | Message<'close'>

export type ToApplication =
  // The calls of a `ChannelReceiver`.
  | About<'attached', { session: Parameters<ChannelReceiver['attached']>[0] }>
  | About<'reply', { cxid: number; zxid: Zxid; response: Response }>
  | About<'failed', { cxid: number; code: ErrorCode; outcome: Outcome }>
  | About<'event', { event: WatchEvent }>
  | About<'serving', { serving: boolean; confirming: boolean | undefined }>
  | About<'closing'>
  | About<'detached', { code: ErrorCode; taken: number | undefined }>
  // The calls of a `SubtreeFeedReceiver`. A snapshot's znodes precede it, in chunks.
  | About<'znodes', { znodes: readonly (readonly [string, FollowedZnode])[] }>
  | About<'snapshot', { zxid: Zxid; why: 'begin' | 'resynchronised'; time: number | undefined; isHidden: boolean }>
  | About<'transactions', { list: readonly CommittedTransaction[] }>
  | About<'stale', { stale: boolean }>
  | About<'feedEnded', { error: Packed }>
  // The results of a `Call`.
  | About<'resolved', { value: unknown }>
  | About<'rejected', { error: Packed }>
  // A call of the function `join`, numbered by the peer's side.
  | About<'findSeeds'>
  | About<'endFinding'>
  // The peer itself.
  | Message<'holdLock'>
  | Message<'log', { level: LogLevel; message: string; fields: readonly (readonly [string, Packed])[] }>
  | Message<'span', { span: RelayedSpan }>
  | Message<'audit', { event: AuditEvent }>
  /** The thread has loaded its code, and accepts its options. */
  | Message<'started'>
  /** Why the peer has not opened yet. */
  | Message<'waiting', { cause: HealthCause }>
  /** `address` is that of the transport. shared-correction.ts reads `correction`. */
  | Message<'opened', Report & { addresses: Addresses; address: string | undefined; correction: SharedArrayBuffer }>
  | Message<'status', Report>
  | Message<'replica', LastReplica>
  /** The last message. `error` is what `Peer.open` or `close()` rejects with. */
  | Message<'ended', { error: Packed }>

export type Of<Kind extends string> = Extract<ToPeer | ToApplication, { readonly kind: Kind }>
