/** Mutants that only scripts use: of the content of a checkpoint, and of the handling of a missing one. */
import { Replica } from '../../../lib/core/replica.ts'
import type { SessionRecord } from '../../../lib/model/tree/session-record.ts'
import { sameZxid } from '../../../lib/model/zxid.ts'
import { replaceMethod } from '../mutants/mutant.ts'
import { emptyCheckpoint } from '../world/disk/disk-content.ts'
import { SimulatedStore } from '../world/disk/simulated-store.ts'
import type { Bug } from './played.ts'

export const treeTakenForEmpty: Bug = {
  name: 'a missing tree is taken for an empty one',
  rows: ['D8', 'Z27'],
  apply: () =>
    replaceMethod(SimulatedStore.prototype, 'open', open => {
      return function (this: SimulatedStore) {
        const { content, flaws } = this
        if (!flaws.missing.delete('tree')) return open.call(this)
        content.checkpoint = { ...emptyCheckpoint(), zxid: content.base }
        const { image, ...recovered } = open.call(this)
        return { ...recovered, image: { ...image, digest: Replica.from(image).digest } }
      }
    }),
}

export const midMulti: Bug = {
  name: 'a checkpoint is taken in the middle of a multi',
  rows: ['C9'],
  apply: () =>
    replaceMethod(Replica.prototype, 'captureChanges', captureChanges => {
      return function (this: Replica) {
        const changes = captureChanges.call(this)
        const last = [...changes.nodes].filter(
          ([, znode]) => znode !== undefined && sameZxid(znode.czxid, changes.zxid),
        )
        const missing = new Set(last.slice(2).map(([path]) => path))
        return { ...changes, nodes: new Map([...changes.nodes].filter(([path]) => !missing.has(path))) }
      }
    }),
}

/** The sessions are read when the checkpoint is written, not when it is captured. */
export const laterSessions: Bug = {
  name: 'a checkpoint has the sessions of a later moment',
  rows: ['Z27', 'D6', 'D9'],
  apply: () =>
    replaceMethod(Replica.prototype, 'captureChanges', captureChanges => {
      return function (this: Replica) {
        const { sessions: before, ...changes } = captureChanges.call(this)
        const { sessions } = this
        return {
          ...changes,
          get sessions() {
            const after = new Map<SessionRecord['session'], SessionRecord | undefined>(before)
            for (const id of before.keys()) if (!sessions.has(id)) after.set(id, undefined)
            for (const record of sessions.all()) after.set(record.session, record)
            return after
          },
        }
      }
    }),
}
