/** The product has no option for most of the starts of counter-starts.ts, so they are patched in, like mutants. */
import { TreeContents } from '../../../lib/core/tree/tree-contents.ts'
import { TreeOverlay } from '../../../lib/core/tree/tree-overlay.ts'
import { LeaderBroadcast } from '../../../lib/core/zab/leader-broadcast.ts'
import { CONTAINER_SENTINEL, type Znode } from '../../../lib/model/tree/znode.ts'
import { sameZxid, ZERO, zxid } from '../../../lib/model/zxid.ts'
import { replaceMethod } from '../mutants/mutant.ts'
import { type CounterStarts, firstCounter } from './counter-starts.ts'

/** Patches the core, and returns the function that undoes it. */
export function startCounters(starts: CounterStarts): () => void {
  const { version } = starts
  const counters = { version, aversion: version, cversion: version }
  // Only the sequence number 0 shows that a container was never used.
  const isContainer = ({ owner }: Pick<Znode, 'owner'>) => owner === CONTAINER_SENTINEL
  const undos = [
    replaceMethod(LeaderBroadcast.prototype, 'nextZxid', nextZxid => {
      return function (this: LeaderBroadcast) {
        const next = nextZxid.call(this)
        return next?.counter === 1 ? zxid(next.epoch, firstCounter(starts, next.epoch)) : next
      }
    }),
    replaceMethod(TreeContents.prototype, 'add', add => {
      return function (this: TreeContents, path, znode) {
        const isNew = znode.version === 0 && sameZxid(znode.czxid, znode.mzxid) && !sameZxid(znode.czxid, ZERO)
        return add.call(this, path, isNew && !isContainer(znode) ? Object.assign(znode, counters) : znode)
      }
    }),
    replaceMethod(TreeOverlay.prototype, 'created', created => {
      return function (this: TreeOverlay, path, made, parentCversion, at) {
        created.call(this, path, made, parentCversion, at)
        if (!isContainer(made)) Object.assign(this.state(path)!, counters)
      }
    }),
  ]
  return () => {
    for (const undo of undos) undo()
  }
}
