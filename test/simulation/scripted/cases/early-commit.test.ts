/** Peer 3 leads. Follower 2 commits before it, while follower 1 stalls, joins or has a slow disk. */
import { EarlyCommit } from '../../../../lib/core/zab/early-commit.ts'
import { LeaderSynchronization } from '../../../../lib/core/zab/leader-synchronization.ts'
import { isAfter, isAtMost, ZERO, type Zxid } from '../../../../lib/model/zxid.ts'
import { changeEffects, replaceMethod } from '../../mutants/mutant.ts'
import { type Bug, plays } from '../played.ts'
import { Script } from '../script.ts'
import type { Writer } from '../writer.ts'

/** Follower 2 answers a write. The leader gets no acknowledgement of it. */
function commitEarly(script: Script, writer: Writer): Zxid {
  script.holdLink(2, 3, ['ack'])
  const call = writer.write()
  script.answered(call)
  script.reached('the leader has not committed', isAfter(script.zxidOf(call), script.status(3).committed))
  return script.zxidOf(call)
}

function stall(): void {
  const script = Script.begin(3)
  const writer = script.client(2)
  script.allHaveAll()
  script.holdDisk(1, 'append')
  const seen = commitEarly(script, writer)
  script.peer(1).receive({ kind: 'stalled', ms: 150 })
  script.run(50)
  script.reached('it waits', script.status(1).confirming)
  script.releaseAll()
  script.soon('L2', 'it serves that write', () => script.status(1).serving && isAtMost(seen, script.status(1).applied))
  script.end()
}

const confirmsCommits: Bug = {
  name: "a peer that has stalled waits only for its leader's commits",
  rows: ['C20'],
  apply: () =>
    changeEffects((effects, _input, core) =>
      effects.map(effect =>
        effect.kind === 'send' && effect.message.kind === 'revalidated'
          ? { ...effect, message: { ...effect.message, proposed: core.status.committed } }
          : effect,
      ),
    ),
}

const upToDateAtOnce: Bug = {
  name: 'a follower that joins does not wait for what another has committed early',
  rows: ['C20'],
  apply: () =>
    replaceMethod(LeaderSynchronization.prototype, 'activate', activate => {
      return function (this: LeaderSynchronization, learner) {
        learner.upToDateAt = ZERO
        activate.call(this, learner)
      }
    }),
}

const noCommitLater: Bug = {
  name: "a follower that has the leader's acknowledgement never gets COMMIT",
  rows: ['Z22'],
  apply: () => replaceMethod(EarlyCommit.prototype, 'recordStep', () => () => undefined),
}

describe('an early commit', () => {
  plays('C20: is applied by a peer that has stalled before it serves', stall, confirmsCommits)

  plays(
    'C20: is committed before a follower gets UPTODATE',
    () => {
      const script = Script.begin(3)
      const writer = script.client(2)
      const newLeader = script.holdLink(1, 3, ['ackNewLeader'])
      script.reset(1, 3)
      script.until('1 has acknowledged NEWLEADER', () => newLeader.waiting)
      script.holdDisk(1, 'append')
      commitEarly(script, writer)
      newLeader.release()
      script.run(50)
      script.reached('1 waits', !script.status(1).serving)
      script.end()
    },
    upToDateAtOnce,
  )

  plays(
    'Z22: does not make a follower wait for its own disk',
    () => {
      const script = Script.begin(3)
      const writer = script.client(1)
      script.holdDisk(1, 'append')
      const slow = script.holdLink(2, 3, ['ack'])
      const call = writer.write()
      script.run(20)
      script.reached('1 has the acknowledgement of the leader', isAfter(script.lastOn(3), script.status(3).committed))
      slow.release()
      script.soon('Z22', 'the write is answered', () => call.outcome?.kind === 'answered', 20)
      script.end()
    },
    noCommitLater,
  )

  plays('Z34: outlives a leader that has never committed it, and the follower that has', () => {
    const script = Script.begin(3)
    const writer = script.client(2)
    script.allHaveAll()
    script.holdLink(3, 1, ['proposal'])
    const seen = commitEarly(script, writer)
    script.crash(2, 3)
    script.releaseAll()
    script.start(3)
    script.led(1, 3)
    script.demand('Z13', 'the next epoch has the write', script.has(1, seen))
    script.end()
  })
})
