/** Which peer is elected, by which voters, and that the result is stable. Peer 3 of three leads at first. */
import { mindChanged, notifiedTooEarly, observersCount, roundForEpoch } from '../election-bugs.ts'
import { withWrites } from '../openings.ts'
import { plays } from '../played.ts'
import { Script } from '../script.ts'

/** A peer joins a leader on its word alone once the election has stalled. These scripts end before that. */
const protocol = { finalizeWaitMs: 500 }

describe('an election', () => {
  plays(
    'ZOOKEEPER-1732, ZOOKEEPER-1818: a restarted peer joins members whose rounds differ',
    () => {
      // An observer needs the word of both. A voter would be a quorum with the leader alone.
      const script = Script.begin(3, { observers: 1, protocol })
      for (let times = 0; times < 3; times++) {
        script.reset(3, 1)
        script.until('1 looks', () => script.status(1).role === 'looking')
        script.serving(1)
      }
      script.crash(2, 4)
      const since = script.recording.event
      script.start(4)
      script.until('4 hears both', () =>
        [1, 3].every(id => script.recording.receives(4, id, 'notification', since).length > 0),
      )
      const [a, b] = [1, 3].map(id => script.recording.receives(4, id, 'notification', since)[0]!.message)
      script.reached('their rounds differ', a!.round !== b!.round && a!.role === 'following' && b!.role === 'leading')
      script.demand('L1', '4 observes without waiting for the election to stall', script.status(4).role === 'observing')
      const { notificationMaxMs } = script.world.protocol
      script.soon('L1', '4 joins', () => script.status(4).serving, notificationMaxMs)
      script.comeBack(2)
      script.demand('E3', 'the same leader', script.leader === 3 && script.ledger.leaderships.size === 1)
      script.end()
    },
    roundForEpoch,
  )

  plays(
    'a leader that still applies its history is found by looking peers, and survives the loss of a link',
    () => {
      const script = Script.begin(3, { observers: 1, protocol })
      script.writes(script.client(3), 600)
      script.allHaveAll()
      script.crash(1, 2, 3, 4)
      script.start(1, 2)
      const applies = () => script.status(2).phase === 'broadcast' && !script.status(2).serving
      script.until('2 leads, and applies', applies)
      const since = script.recording.event
      // An observer needs the word of both.
      script.start(4)
      script.until('4 hears both', () =>
        [1, 2].every(id => script.recording.receives(4, id, 'notification', since).length > 0),
      )
      script.soon('L1', '4 observes', () => script.status(4).role === 'observing', 20)
      script.start(3)
      script.soon('L1', '3 follows', () => script.status(3).role === 'following', 200)
      script.reached('2 still applies', applies())
      const { size } = script.ledger.leaderships
      script.reset(1, 2)
      script.serving(1, 2, 3)
      script.demand('L6', 'no other peer was elected', script.leader === 2 && script.ledger.leaderships.size === size)
      script.end()
    },
    notifiedTooEarly,
  )

  plays(
    'ZOOKEEPER-3109: a peer that has decided ignores a better vote that arrives late',
    () => {
      const { script } = withWrites(2)
      script.allHaveAll()
      script.crash(1, 2, 3)
      const held = script.holdLink(2, 1, ['newLeader'])
      script.start(1, 2)
      script.until('2 leads, and is not established', () => held.waiting && !script.status(2).serving)
      const since = script.recording.event
      // 3 would join 2 at its first word, and perhaps before it has sent its vote to 1.
      const word = script.holdLink(2, 3, ['notification'])
      script.start(3)
      script.run(200)
      word.release()
      held.release()
      script.soon('L1', 'all serve', () => [1, 2, 3].every(id => script.status(id).serving), 1000)
      const { size } = script.ledger.leaderships
      script.demand('L6', 'under the first that was elected', script.leader === 2 && size === 2)
      const votes = [1, 2].map(id => script.recording.receives(id, 3, 'notification', since))
      const better = votes.every(each => each.some(({ message }) => message.leader === 3))
      script.reached('both have heard the better vote', better)
      script.end()
    },
    mindChanged,
  )

  plays('ZOOKEEPER-3109: there are at most two rounds when a late peer must lead because its log is longer', () => {
    const { script, writer } = withWrites(2)
    script.allHaveAll()
    const own = script.writeAlone(writer, 1)
    script.crash(1, 2, 3)
    script.releaseAll()
    const held = script.holdLink(2, 1, ['newLeader'])
    script.start(1, 2)
    script.until('2 leads, and is not established', () => held.waiting && !script.status(2).serving)
    script.start(3)
    script.soon('L5', '2 steps down', () => script.status(2).role !== 'leading', 1000)
    // A link that stayed silent would be a second fault, which can cost an election of its own.
    held.release()
    script.soon('L5', 'all serve', () => [1, 2, 3].every(id => script.status(id).serving), 2000)
    const epochs = [...script.ledger.leaderships.keys()]
    script.demand('L5', 'after one more election at most', Math.max(...epochs) <= 3)
    script.demand('Z13', 'nothing is lost of what is committed', script.leader !== 3 || script.has(1, own))
    script.end()
  })

  plays(
    'ZOOKEEPER-2959, ZOOKEEPER-764: observers make no quorum, whatever they have accepted and hold, and are not elected',
    () => {
      const { script, writer } = withWrites(3, { at: 4, observers: 2 })
      script.serving(1, 2, 3, 4, 5)
      script.crash(1, 2)
      writer.write()
      script.until('3 has proposed it', () => script.lastOn(3).counter === 5)
      const lastZxid = script.lastOn(3)
      script.soon('C14', 'the leader stops', () => script.leader === undefined, 1000)
      script.run(5000)
      script.demand('Z15', 'nothing is committed by observers', !script.isCommitted(lastZxid))
      script.demand(
        'E5',
        'no peer leads',
        [3, 4, 5].every(id => script.status(id).role === 'looking'),
      )
      // One observer has left and one voter is back, which makes a quorum. The observers' epochs did not count.
      script.start(2)
      script.soon('L1', 'there is a leader', () => script.leader !== undefined)
      script.demand('E5', 'a voter', script.leader === 3 && script.status(3).epoch === 2)
      script.serving(2, 3, 4, 5)
      script.end()
    },
    observersCount,
  )
})
