/** Mutants of how the client handles answers, events and lost connections. */

import { type Bytes, Requests } from '../../../../lib/client/calls/requests.ts'
import { MirrorCopy } from '../../../../lib/client/mirror/mirror-copy.ts'
import { PendingCalls } from '../../../../lib/client/session/pending-calls.ts'
import { Session } from '../../../../lib/client/session/session.ts'
import { SubtreeStream } from '../../../../lib/client/streams/subtree.ts'
import { Watches } from '../../../../lib/client/streams/watches.ts'
import { ZooKeeperError } from '../../../../lib/model/errors.ts'
import { DONE } from '../../../../lib/model/messages/response.ts'
import type { WatchEvent } from '../../../../lib/model/messages/watch-event.ts'
import { ZERO } from '../../../../lib/model/zxid.ts'
import { replaceGetter, replaceMethod } from '../../mutants/mutant.ts'
import { moving, renewing, snapshots } from '../host-scenario.ts'
import { every, type HostMutant } from './host-mutant.ts'

export const clientMutants: readonly HostMutant[] = [
  {
    name: 'what was sent when the connection was lost is sent again',
    rows: ['C1'],
    scenario: moving,
    apply: () =>
      replaceMethod(PendingCalls.prototype, 'add', add => {
        return function (this: PendingCalls, call) {
          return add.call(this, { ...call, repeat: true })
        }
      }),
  },
  {
    name: 'what was sent when the connection was lost is told not to be applied',
    rows: ['C7'],
    scenario: moving,
    apply: () =>
      replaceMethod(PendingCalls.prototype, 'add', add => {
        return function (this: PendingCalls, call) {
          const failed = (error: ZooKeeperError): void =>
            call.failed(new ZooKeeperError(error.code, error.message, { outcome: 'not-applied' }))
          return add.call(this, { ...call, failed })
        }
      }),
  },
  {
    name: 'a lost delete is told to be done',
    rows: ['C6'],
    scenario: moving,
    apply: () =>
      replaceMethod(PendingCalls.prototype, 'add', add => {
        return function (this: PendingCalls, call) {
          const failed = (error: ZooKeeperError): void => {
            if (call.request.kind === 'delete') call.answered({ zxid: ZERO, response: DONE })
            else call.failed(error)
          }
          return add.call(this, { ...call, failed })
        }
      }),
  },
  {
    name: 'sync asks the own replica only',
    rows: ['C8'],
    // Replicas lag behind what their leader has committed.
    scenario: { ...moving, faults: ['clog'] },
    apply: () =>
      replaceMethod(Requests.prototype, 'sync', () => {
        return function (this: Requests, path, scope) {
          return this.get(path, scope, ({ zxid }) => zxid)
        }
      }),
  },
  {
    name: 'a multi is sent step by step',
    rows: ['C9', 'C6', 'C7'],
    apply: () =>
      replaceMethod(Requests.prototype, 'multi', multi => {
        return function (this: Requests, steps, paths, scope) {
          const each = steps.map((step, index) => multi.call(this, [step], [paths[index]!], scope))
          return Promise.all(each).then(results => results.flat())
        }
      }),
  },
  {
    name: 'a transaction checks only whether there still is what it has read',
    rows: ['C18'],
    scenario: { transfers: true },
    apply: () =>
      replaceMethod(Requests.prototype, 'unchangedStep', unchangedStep => {
        return function (this: Requests, path, of, zxid) {
          return of === 'absence' ? unchangedStep.call(this, path, of, zxid) : this.checkStep(path)
        }
      }),
  },
  {
    name: 'a transaction does not check the lists of children that it has read',
    rows: ['C18'],
    scenario: { transfers: true },
    apply: () =>
      replaceMethod(Requests.prototype, 'unchangedStep', unchangedStep => {
        return function (this: Requests, path, of, zxid) {
          return of === 'children' ? this.checkStep(path) : unchangedStep.call(this, path, of, zxid)
        }
      }),
  },
  {
    name: 'a list of children lacks one now and then',
    rows: ['C5'],
    apply: () =>
      replaceMethod(Requests.prototype, 'children', children => {
        const now = every(5)
        return function (this: Requests, path, scope) {
          return children.call(this, path, scope).then(names => (now() ? names.slice(1) : names))
        }
      }),
  },
  {
    name: 'a sequential znode is told without its number',
    rows: ['C11'],
    apply: () =>
      replaceMethod(Requests.prototype, 'create', create => {
        const numberless: typeof create = function (this: Requests, path, data, options, scope, read, content) {
          return create.call(this, path, data, options, scope, made => read({ ...made, path }), content) as never
        }
        return numberless as never
      }),
  },
  {
    name: 'the length of a value is told with its header',
    rows: ['C12'],
    apply: () =>
      replaceMethod(Requests.prototype, 'get', get => {
        const longer: typeof get = function (this: Requests, path, scope, read) {
          const withHeader = ({ stat, ...rest }: Bytes) =>
            read({ ...rest, stat: { ...stat, dataLength: stat.dataLength + 4 } })
          return get.call(this, path, scope, withHeader) as never
        }
        return longer as never
      }),
  },
  {
    name: 'a znode that goes is told to have changed',
    rows: ['W5'],
    apply: () =>
      replaceMethod(Watches.prototype, 'event', event => {
        return function (this: Watches, received) {
          event.call(this, received.type === 'deleted' ? { ...received, type: 'dataChanged' } : received)
        }
      }),
  },
  {
    name: 'a recursive watch hears of every third event only',
    rows: ['W6', 'W20'],
    apply: () => {
      const now = every(3)
      return replaceMethod(Watches.prototype, 'event', event => {
        return function (this: Watches, received) {
          if (received.type === 'childrenChanged' || now()) event.call(this, received)
        }
      })
    },
  },
  {
    name: 'a late subscriber is told the last state, whatever its session has seen since',
    rows: ['C5'],
    scenario: { lateSubscribers: true },
    apply: () => replaceGetter(Session.prototype, 'lastZxidSeen', () => () => ZERO),
  },
  {
    name: 'a subtree is emitted after each round of reads, with half of a transaction',
    rows: ['W20'],
    apply: () => {
      // The first event of a transaction begins a round. The stream takes the other events only after its reply.
      const withheld = new WeakMap<SubtreeStream, WatchEvent[]>()
      let noticing: SubtreeStream | undefined
      const undoEvent = replaceMethod(SubtreeStream.prototype, 'event', event => {
        return function (this: SubtreeStream, received) {
          if (withheld.has(this)) return void withheld.get(this)!.push(received)
          noticing = this
          event.call(this, received)
          noticing = undefined
        }
      })
      const undoSend = replaceMethod(Session.prototype, 'sendInternal', send => {
        return function (this: Session, request, answered, failed) {
          const stream = noticing
          if (stream === undefined) return send.call(this, request, answered, failed)
          const events: WatchEvent[] = []
          const thenEvents =
            <A>(settle: (outcome: A) => void) =>
            (outcome: A): void => {
              withheld.delete(stream)
              settle(outcome)
              for (const event of events) stream.event(event)
            }
          withheld.set(stream, events)
          send.call(this, request, thenEvents(answered), thenEvents(failed))
        }
      })
      return () => {
        undoEvent()
        undoSend()
      }
    },
  },
  {
    name: 'a subscriber without a quorum waits for its session',
    rows: ['W19'],
    // Each pause costs the other voter its quorum.
    scenario: { ...renewing, voters: 2, roaming: 0, faults: ['pause'], faultEveryMs: 1500 },
    apply: () => replaceMethod(Session.prototype, 'readReplica', () => (_, answered) => answered(undefined)),
  },
  {
    name: 'a mirror lacks the last change of a transaction',
    rows: ['W14'],
    scenario: { mirrors: true },
    apply: () =>
      replaceMethod(MirrorCopy.prototype, 'follow', follow => {
        return function (this: MirrorCopy<unknown>, list) {
          const shorter = list.map(each => ({
            ...each,
            changes: each.changes.slice(0, Math.max(1, each.changes.length - 1)),
          }))
          return follow.call(this, shorter)
        }
      }),
  },
  {
    name: 'a mirror stays as it was when a snapshot has replaced its replica',
    rows: ['W14'],
    scenario: { ...snapshots, mirrors: true },
    apply: () =>
      replaceMethod(MirrorCopy.prototype, 'replace', replace => {
        return function (this: MirrorCopy<unknown>, zxid, znodes) {
          return this.znodes.present.size === 0 ? replace.call(this, zxid, znodes) : new Set()
        }
      }),
  },
]
