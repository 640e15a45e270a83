/** Mutants of host and client. */

import { Requests } from '../../../../lib/client/calls/requests.ts'
import { PendingCalls } from '../../../../lib/client/session/pending-calls.ts'
import { ConflatedRead } from '../../../../lib/client/streams/observe.ts'
import { Watches } from '../../../../lib/client/streams/watches.ts'
import { PrepareStage } from '../../../../lib/core/pipeline/leader/prepare.ts'
import { RequestPipeline } from '../../../../lib/core/pipeline/request-pipeline.ts'
import { Touches } from '../../../../lib/core/session/touches.ts'
import { LifetimeAges } from '../../../../lib/core/tree/lifetime-ages.ts'
import { Ephemerals } from '../../../../lib/core/tree/tree-contents.ts'
import { Alarm } from '../../../../lib/host/alarm.ts'
import { LocalChannels } from '../../../../lib/host/clients/local-channel.ts'
import { Inbox } from '../../../../lib/host/inbox.ts'
import { Link } from '../../../../lib/host/links/link.ts'
import { SnapshotReceiver } from '../../../../lib/host/log/snapshot-receiver.ts'
import type { Request } from '../../../../lib/model/messages/request.ts'
import { ZERO } from '../../../../lib/model/zxid.ts'
import { SuspendAwareClock } from '../../../../lib/platform/suspend-aware-clock.ts'
import { VirtualDisk } from '../../../../lib/testing/virtual/virtual-disk.ts'
import { channelMutants } from '../../channels/channel-mutants.ts'
import { replaceMethod } from '../../mutants/mutant.ts'
import { moving, sleeping, snapshots } from '../host-scenario.ts'
import { clientAccessMutants } from './access-mutants.ts'
import { clientMutants } from './client-mutants.ts'
import { feedMutants } from './feed-mutants.ts'
import { every, type HostMutant } from './host-mutant.ts'
import { instrumentMutants } from './instrument-mutants.ts'
import { renewalMutants } from './renewal-mutants.ts'
import { restartMutants } from './restart-mutants.ts'
import { startMutants } from './start-mutants.ts'
import { pastMutants } from './znode-history-mutants.ts'

/** All mutants at this depth, with those of the other files. */
export const hostMutants: readonly HostMutant[] = [
  ...channelMutants,
  ...clientMutants,
  ...feedMutants,
  ...instrumentMutants,
  ...pastMutants,
  ...renewalMutants,
  ...startMutants,
  ...restartMutants,
  ...clientAccessMutants,
  {
    name: 'the time that a machine slept is not counted',
    rows: ['C16', 'S12'],
    scenario: sleeping,
    apply: () => replaceMethod(SuspendAwareClock.prototype, 'look', () => () => undefined),
  },
  {
    name: 'the log writer does not wait for the disk',
    rows: ['Z17'],
    apply: () =>
      replaceMethod(VirtualDisk.prototype, 'storage', storage => {
        return function (this: VirtualDisk, process) {
          const made = storage.call(this, process)
          const append = made.append.bind(made)
          made.append = async proposals => {
            append(proposals).catch(() => undefined)
          }
          return made
        }
      }),
  },
  {
    name: 'a link loses a forwarded request now and then',
    rows: ['L2', 'L1', 'S3', 'W10', 'R1'],
    liveness: true,
    apply: () => {
      const now = every(15)
      return replaceMethod(Link.prototype, 'send', send => {
        return function (this: Link, message) {
          return message.kind === 'request' && now() ? true : send.call(this, message)
        }
      })
    },
  },
  {
    name: 'an event comes after the answer that shows its change',
    rows: ['W1'],
    apply: () => {
      const held = new Map<number, Parameters<LocalChannels['perform']>[0]>()
      return replaceMethod(LocalChannels.prototype, 'perform', perform => {
        return function (this: LocalChannels, effect) {
          if (effect.kind === 'notify' && !held.has(effect.client)) {
            held.set(effect.client, effect)
            return
          }
          perform.call(this, effect)
          const late = effect.kind === 'notify' ? undefined : held.get(effect.client)
          if (late === undefined) return
          held.delete(effect.client)
          perform.call(this, late)
        }
      })
    },
  },
  {
    name: 'of two events in a row the second comes first',
    rows: ['W2'],
    apply: () => {
      const held = new Map<number, Parameters<LocalChannels['perform']>[0]>()
      return replaceMethod(LocalChannels.prototype, 'perform', perform => {
        return function (this: LocalChannels, effect) {
          const first = held.get(effect.client)
          held.delete(effect.client)
          if (first === undefined && effect.kind === 'notify') {
            held.set(effect.client, effect)
            return
          }
          const both = effect.kind === 'notify' ? [effect, first] : [first, effect]
          for (const each of both) if (each !== undefined) perform.call(this, each)
        }
      })
    },
  },
  {
    name: 'watches are lost when a client attaches again',
    rows: ['W10'],
    scenario: snapshots,
    apply: () => replaceMethod(Watches.prototype, 'restoreRequests', () => () => []),
  },
  {
    name: 'observers are not told that the ensemble is gone',
    rows: ['C14'],
    apply: () => replaceMethod(Watches.prototype, 'suspended', () => () => undefined),
  },
  {
    name: 'a call without an answer is never given up',
    rows: ['L2'],
    liveness: true,
    apply: () => replaceMethod(PendingCalls.prototype, 'expire', () => () => Number.POSITIVE_INFINITY),
  },
  {
    name: 'a call that its peer refuses is forgotten',
    rows: ['C2'],
    apply: () => replaceMethod(PendingCalls.prototype, 'failed', () => () => undefined),
  },
  {
    name: 'an event is lost on its way to the observers now and then',
    rows: ['W10', 'W6'],
    apply: () => {
      const now = every(5)
      return replaceMethod(Watches.prototype, 'event', event => {
        return function (this: Watches, received) {
          if (!now()) event.call(this, received)
        }
      })
    },
  },
  {
    name: 'a stream reads once and no more',
    rows: ['W10'],
    apply: () => {
      const reading = new WeakSet<ConflatedRead>()
      return replaceMethod(ConflatedRead.prototype, 'read', read => {
        return function (this: ConflatedRead) {
          if (reading.has(this)) return
          reading.add(this)
          read.call(this)
        }
      })
    },
  },
  {
    name: 'a set with a version forgets the version',
    rows: ['C10'],
    apply: () =>
      replaceMethod(Requests.prototype, 'setStep', setStep => {
        return function (this: Requests, path, data) {
          return setStep.call(this, path, data, undefined)
        }
      }),
  },
  {
    name: 'inputs overtake each other now and then',
    rows: ['C2', 'Z9', 'Z7', 'R1', 'Z8', 'C5', 'C3', 'W1'],
    apply: () => {
      const now = every(20)
      return replaceMethod(Inbox.prototype, 'take', take => {
        return function (this: Inbox) {
          const first = take.call(this)
          if (first?.kind !== 'request' || this.length === 0 || !now()) return first
          const second = take.call(this)
          this.push(first)
          return second
        }
      })
    },
  },
  {
    name: 'a chunk of a snapshot is lost',
    // The receiver refuses each such snapshot, so it never serves.
    rows: ['L1'],
    liveness: true,
    scenario: snapshots,
    apply: () => replaceMethod(SnapshotReceiver.prototype, 'chunk', () => () => true),
  },
  {
    name: 'the alarm of a closed peer goes on',
    rows: ['R3'],
    apply: () => replaceMethod(Alarm.prototype, 'cancel', () => () => undefined),
  },
  {
    name: 'a peer forgets its clients when it fails',
    rows: ['C14', 'R3', 'W10'],
    apply: () => replaceMethod(LocalChannels.prototype, 'close', () => () => undefined),
  },
  {
    name: 'the leader takes requests of a session from whichever peer they come',
    rows: ['S6'],
    // A request must still be on its way from the former peer when the session has moved.
    scenario: { ...moving, faults: ['moveSession', 'clog'], faultEveryMs: 60, roaming: 5 },
    apply: () => replaceMethod(PrepareStage.prototype, 'ownedBy', () => () => true),
  },
  {
    name: 'a peer does not ask what a client that comes to it has seen',
    rows: ['C3', 'W10'],
    // Replicas lag: before each of many checkpoints they wait for their slow log.
    scenario: { ...moving, checkpointLogBytes: 1024, diskMs: 30, faults: ['moveSession', 'moveSession', 'slowDisk'] },
    apply: () =>
      replaceMethod(RequestPipeline.prototype, 'attach', attach => {
        return function (this: RequestPipeline, id, attachment, now) {
          attach.call(this, id, { ...attachment, lastZxidSeen: ZERO }, now)
        }
      }),
  },
  {
    name: 'a client that has gone is taken for one that is there',
    rows: ['S3', 'W9', 'R3'],
    apply: () =>
      replaceMethod(Inbox.prototype, 'push', push => {
        return function (this: Inbox, input) {
          if (input.kind === 'clientDetached') return
          if (input.kind === 'request' && input.request.kind === 'closeSession') return
          push.call(this, input)
        }
      }),
  },
  {
    name: 'the first ephemeral of a session outlives it',
    rows: ['S4'],
    apply: () =>
      replaceMethod(Ephemerals.prototype, 'of', of => {
        return function (this: Ephemerals, session) {
          return new Set([...of.call(this, session)].slice(1))
        }
      }),
  },
  {
    name: 'a znode that has some time to live is reaped after half of it',
    rows: ['C10'],
    scenario: { lifetimes: true },
    apply: () =>
      replaceMethod(LifetimeAges.prototype, 'ageOf', ageOf => {
        return function (this: LifetimeAges, path, znode, now) {
          return 2 * ageOf.call(this, path, znode, now)
        }
      }),
  },
  {
    name: 'nobody touches the sessions of embedded clients',
    rows: ['S9'],
    apply: () => replaceMethod(Touches.prototype, 'touch', () => () => undefined),
  },
  {
    name: 'a watch that nobody needs any more is kept',
    rows: ['W9'],
    apply: () =>
      replaceMethod(RequestPipeline.prototype, 'request', request => {
        return function (this: RequestPipeline, id, cxid, asked, now) {
          const kept: Request =
            asked.kind === 'removeWatches' ? { kind: 'exists', path: asked.path, watch: false } : asked
          request.call(this, id, cxid, kept, now)
        }
      }),
  },
  {
    name: 'a peer tells of an expired session without a reason now and then',
    rows: ['C16'],
    apply: () => {
      const now = every(100)
      return replaceMethod(LocalChannels.prototype, 'perform', perform => {
        return function (this: LocalChannels, effect) {
          if (effect.kind !== 'reply' || !now()) return perform.call(this, effect)
          const { client, cxid } = effect
          perform.call(this, { kind: 'fail', client, cxid, code: 'SESSION_EXPIRED', outcome: 'unknown' })
        }
      })
    },
  },
]
