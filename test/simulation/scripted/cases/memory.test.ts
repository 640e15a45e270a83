/**
 * Memory may be ahead of the disk, and nothing is lost, whatever fails between the two. Peer 3 of three leads at first.
 */
import { isAfter, isAtMost, sameZxid, ZERO } from '../../../../lib/model/zxid.ts'
import { ownVoteAtOnce, skippedWhenLate } from '../bugs.ts'
import { withWrites } from '../openings.ts'
import { mutant, plays } from '../played.ts'
import { Script } from '../script.ts'

describe('what is on its way to the disk', () => {
  plays(
    'ZOOKEEPER-4712: a learner that has lost its leader does not vote before its log writer is idle',
    () => {
      const { script, writer } = withWrites(2)
      const disk = script.holdDisk(1, 'append')
      script.writes(writer, 3)
      const lastZxid = script.lastOn(3)
      script.until('the log writer of 1 holds them', () => disk.waiting && sameZxid(script.status(1).logged, lastZxid))
      const since = script.recording.event
      script.reset(3, 1)
      script.until('1 looks', () => script.status(1).role === 'looking')
      script.run(400)
      script.demand(
        'E6',
        'it says nothing yet',
        [2, 3].every(id => script.recording.sends(1, id, 'notification', since).length === 0),
      )
      disk.release()
      script.until('it votes', () => script.recording.sends(1, 3, 'notification', since).length > 0)
      const [vote] = script.recording.sends(1, 3, 'notification', since)
      script.demand('E6', 'with what is on its disk', sameZxid(vote!.message.zxid, lastZxid) && script.has(1, lastZxid))
      script.serving(1)
      script.demand('Z22', 'the log is as it was', sameZxid(script.lastOn(1), lastZxid))
      script.end()
    },
    mutant('a peer votes while its log is still being written'),
  )

  plays(
    'ZOOKEEPER-3598: an entry that is applied but not durable when a role ends is applied once, and becomes durable',
    () => {
      const { script, writer } = withWrites(2)
      const disk = script.holdDisk(1, 'append')
      script.writes(writer, 3)
      const lastZxid = script.lastOn(3)
      script.soon('Z22', '1 applies what a quorum has', () => sameZxid(script.status(1).applied, lastZxid))
      script.reached('its own disk has none of it', disk.waiting && isAfter(lastZxid, script.lastOn(1)))
      script.reset(3, 1)
      script.until('1 looks', () => script.status(1).role === 'looking')
      script.writes(writer, 2)
      disk.release()
      script.serving(1)
      const last = script.lastOn(3)
      script.soon('Z26', 'all is applied', () => sameZxid(script.status(1).applied, last))
      script.end()
    },
    skippedWhenLate,
  )

  plays(
    'entries lost from memory in a power failure come back from the leader, before any client reads at that peer',
    () => {
      const { script, writer } = withWrites(2)
      const reader = script.client(1)
      script.holdDisk(1, 'append')
      script.writes(writer, 3)
      const lastZxid = script.lastOn(3)
      script.until('1 has applied them', () => sameZxid(script.status(1).applied, lastZxid))
      script.answered(reader.call({ kind: 'getData', path: '/', watch: false }))
      script.crash(1)
      script.releaseAll()
      const diff = script.holdLink(3, 1, ['diff'])
      script.start(1)
      script.until('1 is to get the rest', () => diff.waiting)
      script.demand('Z27', 'it has what its disk had', isAfter(lastZxid, script.status(1).logged))
      reader.attach(script.peer(1))
      script.run(50)
      script.demand('C3', 'no client is let in yet', !reader.attached)
      diff.release()
      script.attach(reader, 1)
      script.demand('C3', 'it has all again', isAtMost(lastZxid, script.status(1).applied))
      script.end()
    },
    mutant('UPTODATE carries an old commit point'),
  )

  plays(
    'a checkpoint waits for the log while the tree is ahead of it',
    () => {
      const { script, writer } = withWrites(2, { checkpointEntries: 4 })
      const disk = script.holdDisk(1, 'append')
      script.writes(writer, 4)
      const lastZxid = script.lastOn(3)
      script.until('1 has applied them', () => sameZxid(script.status(1).applied, lastZxid))
      script.reached(
        'its disk has no checkpoint yet',
        disk.waiting && sameZxid(script.peer(1).disk.checkpointZxid, ZERO),
      )
      disk.release()
      script.soon('Z30', 'it takes one', () => sameZxid(script.peer(1).disk.checkpointZxid, lastZxid))
      script.restart(1)
      script.end()
    },
    mutant('a checkpoint does not wait for the log'),
  )

  plays(
    'ZOOKEEPER-790: a leader applies nothing before a quorum has confirmed it, and stands for election with what it has logged',
    () => {
      const { script, writer } = withWrites(2)
      const own = script.writeAlone(writer, 2)
      script.crash(1, 2, 3)
      script.releaseAll()
      const held = script.holdLink(1, 3, ['ackNewLeader'])
      script.start(3, 1)
      script.until('3 leads, and no peer confirms it', () => held.waiting)
      script.reached('it leads', script.status(3).role === 'leading' && sameZxid(script.status(3).logged, own))
      script.demand('Z22', 'it applies nothing', sameZxid(script.status(3).applied, ZERO) && !script.isCommitted(own))
      script.demand('Z2', 'and serves no client', !script.status(3).serving)
      const since = script.recording.event
      script.until('it gives up', () => script.status(3).role !== 'leading')
      held.release()
      script.until('it votes', () => script.recording.sends(3, 1, 'notification', since).length > 0)
      const vote = script.recording.sends(3, 1, 'notification', since).at(-1)!.message
      script.demand('E6', 'with what is on its disk', sameZxid(vote.zxid, own))
      script.serving(1, 3)
      script.demand('Z13', 'the longest log leads', script.leader === 3 && script.isCommitted(own))
      script.end()
    },
    mutant('a leader serves as soon as it is elected'),
  )

  plays(
    'etcd-14370: a single member answers no client before its own disk has the write',
    () => {
      const { script, writer } = withWrites(2, { voters: 1 })
      const disk = script.holdDisk(1, 'append')
      const call = writer.write()
      script.until('the log writer holds the write', () => disk.waiting)
      script.run(500)
      script.demand(
        'Z15',
        'no client is answered',
        call.outcome === undefined && script.status(1).applied.counter === 3,
      )
      script.crash(1)
      script.run(50)
      script.demand('C6', 'no client got an answer', call.outcome?.kind === 'lost')
      disk.release()
      script.comeBack(1)
      script.demand('C6', 'and it is not there', script.ledger.ref.zxid.counter < 5)
      script.end()
    },
    ownVoteAtOnce,
  )

  for (const keeps of [0, 1, 2])
    plays(
      `etcd-13766, etcd-14685, etcd-17780: a crash during a checkpoint, with ${keeps} of its writes done, leaves a consistent state`,
      () => {
        const script = Script.begin(3, { checkpointEntries: 12, entriesKept: 0 })
        const writer = script.client(3)
        const disk = script.holdDisk(2, 'checkpoint')
        for (let times = 0; times < 15; times++) script.answered(writer.write())
        script.reached('a checkpoint is in flight', disk.waiting)
        const before = script.peer(2).disk.checkpointZxid
        const { base } = script.peer(2).disk
        script.cutPower(2, keeps)
        const { checkpointZxid } = script.peer(2).disk
        script.reached(
          'the crash point is reached',
          isAfter(checkpointZxid, before) === keeps > 0 && isAfter(script.peer(2).disk.base, base) === keeps > 1,
        )
        disk.release()
        script.start(2)
        script.demand('Z27', 'it begins with that state', sameZxid(script.status(2).applied, checkpointZxid))
        script.serving(2)
        script.writes(writer, 2)
        script.end()
      },
      ...(keeps === 0
        ? []
        : [
            mutant('a checkpoint says that it is of the txn before'),
            mutant('a checkpoint counts before all of it is there'),
          ]),
    )
})
