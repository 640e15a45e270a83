/** Mutants of the network client and the thread channel. */
import { EmbeddedSessions } from '../../../lib/core/pipeline/embedded-sessions.ts'
import { SyncBarrier } from '../../../lib/core/pipeline/leader/sync-barrier.ts'
import { DONE } from '../../../lib/model/messages/response.ts'
import { PeerMailbox } from '../../../lib/thread/mailbox.ts'
import { ServedFeed } from '../../../lib/thread/served-feed.ts'
import { SharedDeadline } from '../../../lib/thread/shared-deadline.ts'
import type { WireCall } from '../../../lib/zookeeper/client/calls/wire-call.ts'
import { Handshake } from '../../../lib/zookeeper/client/handshake.ts'
import { Heartbeat } from '../../../lib/zookeeper/client/heartbeat.ts'
import { SessionLease } from '../../../lib/zookeeper/client/session-lease.ts'
import { WireAttachment } from '../../../lib/zookeeper/client/wire-attachment.ts'
import { type Answered, WireConnection } from '../../../lib/zookeeper/client/wire-connection.ts'
import { OpCode } from '../../../lib/zookeeper/jute/op-codes.ts'
import type { HostScenarioChange } from '../host/host-scenario.ts'
import { every, type HostMutant } from '../host/mutants/host-mutant.ts'
import { replaceGetter, replaceMethod } from '../mutants/mutant.ts'
import type { RecipeMutant } from '../recipes/recipe-scenario.ts'

/** Short runs with the faults of client-faults.ts. */
const small = { voters: 3, observers: 0, clients: 3, drift: 0, faultEveryMs: 300, faults: [], durationMs: 2000 }
const wire = { ...small, channel: 'wire' } satisfies HostScenarioChange
const thread = { ...small, channel: 'thread' } satisfies HostScenarioChange

/** By how much a mutant overestimates a lease. */
const LATE_MS = 1500

/** `WireConnection` without its type parameter, which `replaceMethod` cannot keep. */
interface Sender {
  send(call: WireCall<unknown>, answered: Answered<unknown>): void
}

const nothing = () => (): void => undefined

export const channelMutants: readonly HostMutant[] = [
  {
    name: 'a network client does not send its watches again',
    rows: ['W6', 'W9', 'W10'],
    scenario: { ...wire, faults: ['moveSession'] },
    apply: () =>
      replaceMethod(WireAttachment.prototype, 'send', send => {
        return function (this: WireAttachment, cxid, request) {
          send.call(this, cxid, request.kind === 'setWatches' ? { kind: 'sync', path: '/' } : request)
        }
      }),
  },
  {
    name: 'a network client authenticates only on its first connection',
    rows: ['C1', 'C5', 'W10'],
    scenario: { ...wire, access: true, faults: ['moveSession'] },
    apply: () => {
      const known = new Set<unknown>()
      return replaceMethod(Handshake.prototype, 'authenticate', authenticate => {
        return async function (this: Handshake, server) {
          if (!known.has(server.session)) await authenticate.call(this, server)
          known.add(server.session)
        }
      })
    },
  },
  {
    name: 'a network client does not close the connections that it leaves',
    rows: ['R3'],
    scenario: wire,
    apply: () => replaceMethod(WireConnection.prototype, 'close', nothing),
  },
  {
    name: 'a network client waits for ever on a silent connection',
    rows: ['C14'],
    scenario: { ...wire, faults: ['crashSilently', 'pause'] },
    apply: () => {
      const undo = [
        replaceGetter(SessionLease.prototype, 'expiresAt', () => () => Number.MAX_SAFE_INTEGER),
        replaceGetter(WireConnection.prototype, 'answeredAt', () => () => Number.MAX_SAFE_INTEGER),
      ]
      return () => {
        for (const each of undo) each()
      }
    },
  },
  {
    name: 'the heartbeat of a closed network client goes on',
    rows: ['R3'],
    scenario: wire,
    apply: () => replaceMethod(Heartbeat.prototype, 'stop', nothing),
  },
  {
    name: 'a worker keeps the session of a blocked application alive',
    rows: ['S3'],
    scenario: thread,
    apply: () =>
      replaceMethod(EmbeddedSessions.prototype, 'take', take => {
        return function (this: EmbeddedSessions, ping, clients, now) {
          this.heartbeat()
          return take.call(this, ping, clients, now)
        }
      }),
  },
  {
    name: 'a worker ignores the heartbeats of its application',
    rows: ['S9'],
    scenario: { ...thread, faultEveryMs: undefined, durationMs: 8000 },
    apply: () => replaceMethod(EmbeddedSessions.prototype, 'heartbeat', nothing),
  },
  {
    name: 'an event is lost between the threads now and then',
    rows: ['W6', 'W2', 'W10'],
    scenario: thread,
    apply: () => {
      const now = every(10)
      return replaceMethod(PeerMailbox.prototype, 'send', send => {
        return function (this: PeerMailbox, message) {
          if (message.kind !== 'event' || !now()) send.call(this, message)
        }
      })
    },
  },
  {
    name: 'a mirror in another thread is not told that its feed pauses',
    rows: ['W14'],
    scenario: { ...thread, mirrors: true },
    apply: () => replaceMethod(ServedFeed.prototype, 'stale', nothing),
  },
]

export const channelLeaseMutants: readonly RecipeMutant[] = [
  {
    name: 'a network client holds its lease for too long',
    rows: ['K2'],
    scenario: { ...wire, recipes: ['semaphore'], durationMs: 8000 },
    apply: () =>
      replaceMethod(SessionLease.prototype, 'proved', proved => {
        return function (this: SessionLease, at) {
          proved.call(this, at + LATE_MS)
        }
      }),
  },
  {
    name: 'a network client takes a ping that a follower answers as proof of its session',
    rows: ['K2'],
    scenario: { ...wire, recipes: ['semaphore'], faults: ['oneWayPartition'], durationMs: 8000 },
    apply: () =>
      replaceMethod(WireConnection.prototype as Sender, 'send', send => {
        return function (this: Sender, call, answered) {
          const ping = { ...call, opCode: OpCode.ping, write: () => undefined, read: () => DONE }
          send.call(this, call.opCode === OpCode.sync ? ping : call, answered)
        }
      }),
  },
  {
    name: 'a blocked application holds its lease until a message of the worker ends it',
    rows: ['K2'],
    scenario: { ...thread, recipes: ['semaphore'], durationMs: 8000 },
    apply: () => replaceMethod(SharedDeadline.prototype, 'read', () => () => Number.MAX_SAFE_INTEGER),
  },
]

/** Random runs do not reach this mutant, so test/simulation/channels/failover.test.ts has its scenario. */
export const unconfirmedHeartbeat: Pick<HostMutant, 'name' | 'apply'> = {
  name: 'a deposed leader answers the heartbeat of a network client',
  apply: () =>
    replaceMethod(SyncBarrier.prototype, 'add', add => {
      return function (this: SyncBarrier, sync) {
        add.call(this, { ...sync, proof: 0 })
      }
    }),
}
