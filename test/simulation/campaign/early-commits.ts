/** Counts the txns that a follower has committed before any other peer, at every depth. */
import { Learner } from '../../../lib/core/zab/learner.ts'
import { ZabLog } from '../../../lib/core/zab/zab-log.ts'
import { replaceMethod } from '../mutants/mutant.ts'

export async function withEarlyCommits<R extends object>(run: () => R | Promise<R>) {
  /** The last counter that any peer has committed, by epoch. */
  const counters = new Map<number, number>()
  let [earlyCommits, isLearner] = [0, false]
  const undo = [
    replaceMethod(ZabLog.prototype, 'commit', commit => {
      return function (this: ZabLog, zxid) {
        const { epoch, counter } = zxid
        const before = counters.get(epoch) ?? counter - 1
        if (isLearner && counter > before) earlyCommits += counter - before
        counters.set(epoch, Math.max(before, counter))
        commit.call(this, zxid)
      }
    }),
    replaceMethod(Learner.prototype, 'onLogged', onLogged => {
      return function (this: Learner) {
        asLearner(() => onLogged.call(this))
      }
    }),
    replaceMethod(Learner.prototype, 'onMessage', onMessage => {
      return function (this: Learner, message, now) {
        if (message.kind === 'leaderAck') asLearner(() => onMessage.call(this, message, now))
        else onMessage.call(this, message, now)
      }
    }),
  ]
  function asLearner(step: () => void): void {
    isLearner = true
    step()
    isLearner = false
  }
  try {
    return { ...(await run()), earlyCommits }
  } finally {
    for (const each of undo) each()
  }
}
