/**
 * Mutants of stores, at least one for each of the rows D1 to D9, Z20, Z21, Z27 and Z30. Each must be caught by its
 * own row.
 * They change the core, the log validation that all stores share (storage/log-validator.ts), or the simulated store,
 * which mirrors level-storage.ts.
 */
import { Checkpoints } from '../../../lib/core/checkpoints.ts'
import type { Effect } from '../../../lib/core/effect.ts'
import { PeerCore } from '../../../lib/core/peer.ts'
import { Replica } from '../../../lib/core/replica.ts'
import { Learner } from '../../../lib/core/zab/learner.ts'
import type { Proposal } from '../../../lib/model/messages/txn.ts'
import { isAfter } from '../../../lib/model/zxid.ts'
import { LogValidator } from '../../../lib/storage/log-validator.ts'
import { badDisks, type ScenarioChange } from '../scenario.ts'
import { DiskContent } from '../world/disk/disk-content.ts'
import { readTree, StoredValue } from '../world/disk/disk-flaws.ts'
import { type DiskFault, SimulatedDisk } from '../world/disk/simulated-disk.ts'
import { imageOf, SimulatedStore } from '../world/disk/simulated-store.ts'
import { countAllAsDurable } from './durability.ts'
import { changeEffects, type Mutant, replaceGetter, replaceMethod } from './mutant.ts'

/** Only these disk faults, at short intervals, and crashes. */
function only(...diskFaults: readonly DiskFault[]): ScenarioChange {
  return { ...badDisks, faults: ['crash', 'crashMidStep'], faultEveryMs: 300, diskFaults, diskFaultEveryMs: 150 }
}
const crashes: ScenarioChange = { ...badDisks, faults: ['crash', 'crashMidStep'], faultEveryMs: 100, diskFaults: [] }

const all =
  (...undos: readonly (() => void)[]): (() => void) =>
  () => {
    for (const undo of undos) undo()
  }

const noChecksums = (): (() => void) =>
  replaceMethod(StoredValue.prototype, 'read', () => {
    return function (this: StoredValue<unknown>) {
      return this.content
    }
  })

/** A failed write also removes the entry before it. */
const dropOneMore = (): (() => void) =>
  replaceMethod(SimulatedStore.prototype, 'open', open => {
    return function (this: SimulatedStore) {
      const { content } = this
      const last = content.entries.at(-1)
      const mark = content.mark.read()
      if (last !== undefined && mark !== undefined && isAfter(last.zxid, mark.zxid)) content.entries.pop()
      return open.call(this)
    }
  })

export const diskMutants: readonly Mutant[] = [
  {
    name: 'the checksum of an entry is not verified',
    rows: ['D1'],
    scenario: only('rotLog'),
    apply: noChecksums,
  },
  {
    name: 'the durable mark is written before what it tells of',
    rows: ['D1'],
    scenario: crashes,
    apply: () =>
      replaceMethod(SimulatedDisk.prototype, 'submit', submit => {
        return function (this: SimulatedDisk, operation) {
          if (operation.kind === 'append') this.store.content.mark.write({ zxid: operation.proposals.at(-1)!.zxid })
          submit.call(this, operation)
        }
      }),
  },
  {
    name: 'a peer goes on after a write that failed',
    rows: ['D2'],
    scenario: only('syncFails', 'writeFails'),
    apply: () =>
      replaceMethod(PeerCore.prototype, 'step', step => {
        return function (this: PeerCore, input, now) {
          return input.kind === 'storageFailed' ? [] : step.call(this, input, now)
        }
      }),
  },
  {
    name: 'nobody looks at the durable mark',
    rows: ['D3'],
    scenario: only('rotLog'),
    apply: () => replaceGetter(LogValidator.prototype, 'damage', () => () => undefined),
  },
  {
    name: 'recovery passes a gap in the log',
    rows: ['D3'],
    scenario: only('rotLog', 'lostWrite'),
    apply: () =>
      all(
        replaceGetter(LogValidator.prototype, 'damage', () => () => undefined),
        replaceMethod(LogValidator.prototype, 'take', take => {
          return function (this: LogValidator, first, group) {
            const verdict = take.call(this, first, group)
            if (verdict === 'cut' && typeof group !== 'string')
              (this.suffix as Proposal[]).push(...(group as Proposal[]))
            return verdict
          }
        }),
      ),
  },
  {
    name: 'a write that failed is said to have no effect',
    rows: ['D4'],
    scenario: only('syncFails', 'writeFails'),
    apply: () => {
      const asked = new WeakMap<PeerCore, { client: Effect & { kind: 'fail' } }[]>()
      return changeEffects((effects, input, core) => {
        const waiting = asked.get(core) ?? []
        if (input.kind === 'request' && input.request.kind === 'create') {
          const { client, cxid } = input
          asked.set(core, [
            ...waiting.slice(-8),
            { client: { kind: 'fail', client, cxid, code: 'STORAGE_FAILED', outcome: 'not-applied' } },
          ])
        }
        return input.kind === 'storageFailed' ? [...waiting.map(each => each.client), ...effects] : effects
      })
    },
  },
  {
    name: 'what is durable is dropped with the write behind it that failed',
    rows: ['D4'],
    scenario: { ...only('writeFails'), faults: ['slowDisk'] },
    apply: dropOneMore,
  },
  {
    name: 'the mark has a promised epoch before the log has it',
    rows: ['D5'],
    scenario: crashes,
    apply: () =>
      replaceMethod(SimulatedStore.prototype, 'epochSteps', epochSteps => {
        return function (this: SimulatedStore, epochs, endsRepair) {
          const [log, mark, ...rest] = epochSteps.call(this, epochs, endsRepair)
          return [mark!, log!, ...rest]
        }
      }),
  },
  {
    name: 'history is let go of ahead of the checkpoint',
    rows: ['D6'],
    scenario: crashes,
    apply: () =>
      replaceMethod(DiskContent.prototype, 'purge', () => {
        return function (this: DiskContent) {
          this.base = this.last
          this.entries = []
        }
      }),
  },
  {
    name: 'a checkpoint counts before all of it is there',
    rows: ['D6'],
    scenario: crashes,
    apply: () =>
      replaceMethod(DiskContent.prototype, 'writeCheckpoint', writeCheckpoint => {
        return function (this: DiskContent, changes) {
          writeCheckpoint.call(this, { ...changes, nodes: new Map([...changes.nodes].slice(1)) })
        }
      }),
  },
  {
    name: 'what is durable is dropped with the write for which there was no room',
    rows: ['D7'],
    scenario: { ...only('fullDisk'), faults: ['slowDisk'] },
    apply: dropOneMore,
  },
  {
    name: 'a missing log is taken for a new one',
    rows: ['D8'],
    scenario: only('lostName'),
    apply: () =>
      replaceMethod(SimulatedStore.prototype, 'open', open => {
        return function (this: SimulatedStore) {
          const { content, flaws } = this
          if (flaws.missing.delete('log')) {
            content.entries = []
            content.base = content.checkpoint.zxid
            content.mark.write({ zxid: content.base })
          }
          return open.call(this)
        }
      }),
  },
  {
    name: 'neither the values of the tree nor its digest are verified at a start',
    rows: ['D9'],
    scenario: only('rotTree'),
    apply: () =>
      all(
        noChecksums(),
        replaceMethod(SimulatedStore.prototype, 'open', open => {
          return function (this: SimulatedStore) {
            const { image, ...recovered } = open.call(this)
            return { ...recovered, image: { ...image, digest: Replica.from(image).digest } }
          }
        }),
      ),
  },
  {
    name: 'a snapshot is sent without being verified',
    rows: ['D9'],
    scenario: {
      ...only('rotTree'),
      world: { voters: 3, observers: 1, checkpointEntries: 4, entriesKept: 0 },
      faults: ['crash', 'isolateLeader', 'flapLearner'],
      faultEveryMs: 100,
      diskFaultEveryMs: 60,
    },
    apply: () =>
      all(
        noChecksums(),
        replaceMethod(SimulatedStore.prototype, 'image', () => {
          return function (this: SimulatedStore) {
            return imageOf(readTree(this.content, this.flaws))
          }
        }),
      ),
  },
  {
    name: 'a disk cuts off more than it is asked to',
    rows: ['Z20'],
    apply: () =>
      replaceMethod(DiskContent.prototype, 'truncate', truncate => {
        return function (this: DiskContent, after) {
          const dropped = truncate.call(this, after)
          const one = isAfter(this.last, this.checkpoint.zxid) ? this.entries.splice(-1) : []
          return [...one, ...dropped]
        }
      }),
  },
  {
    name: 'a follower takes a proposal for committed',
    rows: ['Z21'],
    apply: () =>
      replaceMethod(Learner.prototype, 'onMessage', onMessage => {
        return function (this: Learner, message, now) {
          onMessage.call(this, message, now)
          if (message.kind !== 'proposal' || !this.established) return
          onMessage.call(this, { kind: 'commit', zxid: message.proposal.zxid }, now)
        }
      }),
  },
  {
    name: 'a checkpoint does not wait for the log',
    rows: ['Z30'],
    apply: () =>
      replaceMethod(Checkpoints.prototype, 'take', take => {
        return function (this: Checkpoints) {
          const undo = countAllAsDurable()
          take.call(this)
          undo()
        }
      }),
  },
  {
    name: 'a checkpoint says that it is of the txn before',
    rows: ['Z27'],
    scenario: crashes,
    apply: () =>
      replaceMethod(Replica.prototype, 'captureChanges', captureChanges => {
        return function (this: Replica) {
          const changes = captureChanges.call(this)
          const { epoch, counter } = changes.zxid
          return counter < 2 ? changes : { ...changes, zxid: { epoch, counter: counter - 1 } }
        }
      }),
  },
  {
    name: 'a snapshot is switched to, and the log stays as it was',
    rows: ['Z30'],
    scenario: { ...crashes, world: { voters: 3, checkpointEntries: 4, entriesKept: 0 } },
    apply: () =>
      replaceMethod(DiskContent.prototype, 'install', install => {
        return function (this: DiskContent, image) {
          const { base, entries } = this
          install.call(this, image)
          this.base = base
          this.entries = entries
          return []
        }
      }),
  },
]
