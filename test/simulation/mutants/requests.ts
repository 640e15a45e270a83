/** Mutants of the answers that clients get, and of the effects of their writes. */
import type { Effect } from '../../../lib/core/effect.ts'
import { AttachedClient } from '../../../lib/core/pipeline/clients.ts'
import { LeaderRequests } from '../../../lib/core/pipeline/leader/leader-requests.ts'
import { PrepareStage } from '../../../lib/core/pipeline/leader/prepare.ts'
import { SyncBarrier, type WaitingSync } from '../../../lib/core/pipeline/leader/sync-barrier.ts'
import { RequestPipeline } from '../../../lib/core/pipeline/request-pipeline.ts'
import { Ephemerals } from '../../../lib/core/tree/tree-contents.ts'
import { TreeOverlay } from '../../../lib/core/tree/tree-overlay.ts'
import { ClientWatches } from '../../../lib/core/watch/client-watches.ts'
import { LeaderSynchronization } from '../../../lib/core/zab/leader-synchronization.ts'
import { ZERO } from '../../../lib/model/zxid.ts'
import { flapping, lagging } from '../scenario.ts'
import { changeEffects, type Mutant, replaceGetter, replaceMethod } from './mutant.ts'

export const requestMutants: readonly Mutant[] = [
  {
    name: 'a session ends without its ephemerals',
    rows: ['S4', 'C13', 'C10'],
    apply: () => replaceMethod(Ephemerals.prototype, 'of', () => () => new Set<string>()),
  },
  {
    name: 'a write is answered before it is applied',
    rows: ['C1', 'C2'],
    apply: () =>
      changeEffects((effects, input, core) => {
        if (input.kind !== 'request' || input.request.kind !== 'setData' || effects.length === 0) return effects
        const { client, cxid } = input
        return [...effects, { kind: 'reply', client, cxid, zxid: core.replica.zxid, response: { kind: 'done' } }]
      }),
  },
  {
    name: 'an event leaves behind the answer that knows of it',
    rows: ['W1'],
    apply: () =>
      changeEffects(effects => {
        const isEvent = (effect: Effect): boolean => effect.kind === 'notify' && effect.event.zxid !== undefined
        return [...effects.filter(each => !isEvent(each)), ...effects.filter(isEvent)]
      }),
  },
  {
    name: 'a watch that is given again is not told what it missed',
    rows: ['W4'],
    apply: () =>
      replaceMethod(ClientWatches.prototype, 'restore', () => {
        return function (this: ClientWatches, request) {
          for (const path of [...request.data, ...request.exist]) this.watchData(path)
          for (const path of request.child) this.watchChild(path)
        }
      }),
  },
  {
    name: 'a read does not wait for the writes before it',
    rows: ['C2'],
    apply: () => replaceGetter(AttachedClient.prototype, 'idle', () => () => true),
  },
  {
    name: 'a failed multi leaves its first steps in the state to be',
    rows: ['C9', 'C10', 'C11', 'C13', 'S4', 'R1'],
    apply: () =>
      replaceMethod(TreeOverlay.prototype, 'rollback', () => {
        return function (this: TreeOverlay) {
          this.keep()
        }
      }),
  },
  {
    name: 'after a change of leader every write under way is submitted again',
    rows: ['C1', 'S1'],
    scenario: flapping,
    apply: () =>
      replaceMethod(RequestPipeline.prototype, 'resume', resume => {
        return function (this: RequestPipeline, submission, _unapplied, now) {
          resume.call(this, submission, [], now)
        }
      }),
  },
  {
    name: 'an observer serves before its own earlier writes are decided',
    rows: ['C1', 'S1'],
    scenario: flapping,
    apply: () =>
      replaceMethod(LeaderSynchronization.prototype, 'activate', activate => {
        return function (this: LeaderSynchronization, learner) {
          if (!learner.votes) learner.upToDateAt = ZERO
          activate.call(this, learner)
        }
      }),
  },
  {
    name: 'a sync is answered without asking anybody',
    rows: ['C8'],
    scenario: lagging,
    apply: () => {
      const waiting = new WeakMap<SyncBarrier, WaitingSync[]>()
      const undoAdd = replaceMethod(SyncBarrier.prototype, 'add', () => {
        return function (this: SyncBarrier, sync) {
          waiting.set(this, [...(waiting.get(this) ?? []), { ...sync, zxid: ZERO }])
        }
      })
      const undoTake = replaceMethod(SyncBarrier.prototype, 'take', () => {
        return function (this: SyncBarrier) {
          const ready = waiting.get(this) ?? []
          waiting.delete(this)
          return ready
        }
      })
      return () => {
        undoAdd()
        undoTake()
      }
    },
  },
  {
    name: 'a write that is refused because the disk is low is taken all the same',
    rows: ['C7', 'C1'],
    scenario: { faults: ['storageLow'], faultEveryMs: 150 },
    apply: () =>
      replaceMethod(PrepareStage.prototype, 'take', take => {
        return function (this: PrepareStage, from, request, now) {
          const code = this.refusal(from, request)
          if (code !== 'STORAGE_LOW') return take.call(this, from, request, now)
          const own = this as { refusal?: unknown }
          own.refusal = () => undefined
          take.call(this, from, request, now)
          delete own.refusal
          return code
        }
      }),
  },
  {
    name: 'the leader does not hear which sessions learners have heard',
    rows: ['S2'],
    // Clients write rarely here, because a write by itself touches its session.
    scenario: { faultEveryMs: 2000, faults: ['resetLink'], diskFaultEveryMs: undefined, turnMs: 150 },
    apply: () => replaceMethod(LeaderRequests.prototype, 'touch', () => () => {}),
  },
]
