/** Mutants that confirm what is not durable yet, or count entries that no peer has. */

import { Outbox } from '../../../lib/core/outbox.ts'
import type { PeerCore } from '../../../lib/core/peer.ts'
import { LeaderBroadcast } from '../../../lib/core/zab/leader-broadcast.ts'
import { LeaderDiscovery } from '../../../lib/core/zab/leader-discovery.ts'
import { ZabLog } from '../../../lib/core/zab/zab-log.ts'
import type { LinkId } from '../../../lib/model/ids.ts'
import type { Zxid } from '../../../lib/model/zxid.ts'
import { nearEnds, rotting } from '../scenario.ts'
import { SimulatedStore } from '../world/disk/simulated-store.ts'
import { changeEffects, type Mutant, replaceGetter, replaceMethod } from './mutant.ts'

/** The whole log counts as durable, also what is still being written. */
export function countAllAsDurable(): () => void {
  return replaceGetter(
    ZabLog.prototype,
    'durable',
    () =>
      function () {
        return this.last
      },
  )
}

export const durabilityMutants: readonly Mutant[] = [
  {
    name: 'a proposal counts as durable when it is handed to the disk',
    rows: ['Z17', 'Z21', 'Z22', 'Z15'],
    apply: () =>
      replaceMethod(ZabLog.prototype, 'append', append => {
        return function (this: ZabLog, proposal) {
          append.call(this, proposal)
          this.logged(proposal.zxid)
        }
      }),
  },
  {
    name: 'what is durable here counts as committed',
    rows: ['Z15', 'Z21', 'Z8', 'Z23'],
    apply: () =>
      replaceMethod(ZabLog.prototype, 'logged', logged => {
        return function (this: ZabLog, zxid) {
          logged.call(this, zxid)
          this.commit(zxid)
        }
      }),
  },
  {
    name: 'the end of the log passes for durable',
    rows: ['Z15', 'Z17', 'Z22', 'Z21'],
    apply: countAllAsDurable,
  },
  {
    name: 'the promise of an epoch is not saved',
    rows: ['Z4'],
    apply: () =>
      replaceMethod(Outbox.prototype, 'saveEpochs', saveEpochs => {
        return function (this: Outbox, epochs) {
          return saveEpochs.call(
            this,
            epochs.accepted > epochs.current ? { ...epochs, accepted: epochs.current } : epochs,
          )
        }
      }),
  },
  {
    name: 'NEWLEADER is acknowledged before history and epoch are durable',
    rows: ['Z18'],
    apply: () => {
      const links = new WeakMap<PeerCore, LinkId>()
      return changeEffects((effects, input, core) => {
        if (input.kind === 'message' && input.message.kind === 'newLeader') links.set(core, input.link)
        const link = links.get(core)
        return effects.flatMap(effect => {
          if (effect.kind === 'send' && effect.message.kind === 'ackNewLeader') return []
          const adopts = effect.kind === 'saveEpochs' && effect.epochs.accepted === effect.epochs.current
          if (!adopts || core.status.role === 'leading' || link === undefined) return [effect]
          return [effect, { kind: 'send', link, message: { kind: 'ackNewLeader', epoch: effect.epochs.current } }]
        })
      })
    },
  },
  {
    name: 'a peer votes while its log is still being written',
    rows: ['Z22', 'E6'],
    apply: () => replaceGetter(Outbox.prototype, 'drained', () => () => true),
  },
  {
    name: 'a new leader skips no epoch after a long high epoch',
    rows: ['K1'],
    scenario: nearEnds,
    apply: () => {
      const withoutCounter = <Args extends unknown[]>(method: (...args: Args) => void) =>
        function (this: LeaderDiscovery, ...args: Args) {
          const undo = replaceGetter(ZabLog.prototype, 'last', last => {
            return function (this: ZabLog) {
              return { ...(last.call(this) as Zxid), counter: 0 }
            }
          })
          method.apply(this, args)
          undo()
        }
      const undos = [
        replaceMethod(LeaderDiscovery.prototype, 'start', withoutCounter),
        replaceMethod(LeaderDiscovery.prototype, 'onLearnerInfo', withoutCounter),
      ]
      return () => {
        for (const undo of undos) undo()
      }
    },
  },
  {
    name: 'a new leader goes on with the counter of the epoch before',
    rows: ['Z5'],
    apply: () =>
      replaceMethod(LeaderBroadcast.prototype, 'nextZxid', nextZxid => {
        return function (this: LeaderBroadcast) {
          const next = nextZxid.call(this)
          return next?.counter === 1 && next.epoch > 1 ? { ...next, counter: 2 } : next
        }
      }),
  },
  {
    name: 'a restart forgets the commit point',
    rows: ['D11'],
    apply: () =>
      replaceMethod(SimulatedStore.prototype, 'open', open => {
        return function (this: SimulatedStore) {
          return { ...open.call(this), committed: undefined }
        }
      }),
  },
  {
    name: 'the end of the durable log is kept as the commit point',
    rows: ['D11'],
    apply: () =>
      replaceGetter(ZabLog.prototype, 'commitPoint', () => {
        return function () {
          return this.durable
        }
      }),
  },
  {
    name: 'a damaged member votes',
    rows: ['E7', 'Z13', 'Z20', 'Z21'],
    scenario: rotting,
    apply: () =>
      replaceMethod(SimulatedStore.prototype, 'open', open => {
        return function (this: SimulatedStore) {
          return { ...open.call(this), damage: undefined }
        }
      }),
  },
  {
    name: 'a damaged member counts as whole when it has promised an epoch',
    rows: ['D3'],
    scenario: rotting,
    apply: () =>
      replaceMethod(Outbox.prototype, 'saveEpochs', saveEpochs => {
        return function (this: Outbox, epochs) {
          return saveEpochs.call(this, epochs, true)
        }
      }),
  },
]
