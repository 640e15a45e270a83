/** A peer that is slow, stuck or was paused must not stop the others. Peer 3 of three leads at first. */
import { leasesForGood, waitsForStreams } from '../election-bugs.ts'
import { withWrites } from '../openings.ts'
import { mutant, plays } from '../played.ts'
import { Script } from '../script.ts'

describe('one that is stuck', () => {
  for (const what of [
    'a learner that takes nothing',
    'a checkpoint that does not end',
    'a log that is slow to read',
  ] as const)
    plays(
      `ZOOKEEPER-2201, ZOOKEEPER-3531: ${what} stops neither heartbeats nor commits of the others`,
      () => {
        const { script, writer } = withWrites(2, { checkpointEntries: 8, entriesKept: 1000 })
        script.crash(1)
        const checkpoint = what === 'a checkpoint that does not end' ? script.holdDisk(3, 'checkpoint') : undefined
        script.writes(writer, 20)
        if (what === 'a log that is slow to read') {
          // After its start, a leader must read its log from disk.
          script.crash(2, 3)
          script.start(2, 3)
          script.led(2, 3)
          script.attach(writer, 3)
          script.world.streamDelayMs = () => 5000
        }
        const link = script.holdLink(3, 1, ['diff', 'proposal'])
        const elected = script.ledger.leaderships.size
        const since = script.recording.event
        script.start(1)
        const { tickMs, syncLimitTicks } = script.world.protocol
        for (let times = 0; times < 20; times++) {
          script.run((syncLimitTicks * tickMs) / 4)
          const call = writer.write()
          script.soon('L4', 'a write is answered', () => call.outcome?.kind === 'answered', 100)
        }
        if (what === 'a log that is slow to read')
          script.reached('it reads', script.recording.effectsOf(3, 'sendHistory', since).length > 0)
        else script.reached('it is stuck', link.waiting && (checkpoint?.waiting ?? true))
        const pings = script.recording.sends(3, 2, 'ping', since).length
        script.demand('L4', 'heartbeats go on', pings >= (2 * 20 * syncLimitTicks) / 4 - 2)
        script.demand('L6', 'no peer was elected', script.ledger.leaderships.size === elected)
        script.end()
      },
      waitsForStreams,
    )
})

describe('a leader that was stopped', () => {
  const deposed = mutant('a leader does not notice that its quorum has left')
  plays(
    'etcd-20418: gives no stale answer when it resumes, although it still considers itself the leader',
    () => {
      // Without the failure detector, it is replaced only after its own limit has passed.
      const script = Script.begin(3, { protocol: { probeTimeoutMs: 0 } })
      const [one, another] = [script.client(3), script.client(3)]
      script.writes(one, 2)
      const other = script.client(2)
      script.peer(3).pause()
      // The word of a later leader would end its role at once.
      for (const id of [1, 2]) script.holdLink(id, 3, ['notification'])
      script.until('2 leads', () => script.leader === 2)
      script.serving(1, 2)
      script.answered(other.write('/new'))
      // These wait until peer 3 resumes: a read, and a read behind a sync.
      const calls = [
        another.call({ kind: 'exists', path: '/new', watch: false }),
        one.call({ kind: 'sync', path: '/' }),
        one.call({ kind: 'exists', path: '/new', watch: false }),
      ]
      script.run(20)
      script.reached('3 believes that it leads', script.status(3).role === 'leading' && script.status(3).serving)
      script.peer(3).resume()
      script.run(5)
      script.demand('Z24', '3 leads no more', script.status(3).role !== 'leading')
      script.releaseAll()
      script.soon('L2', 'each ends', () => calls.every(call => call.outcome !== undefined), 2000)
      // Calls that were not lost have waited for the new leader.
      const old = calls.filter(({ outcome }) => outcome?.kind === 'answered' && outcome.response.kind === 'error')
      script.demand('C14', 'no stale answer', old.length === 0)
      script.serving(1, 2, 3)
      script.end()
    },
    deposed,
  )

  const unasked = mutant('a peer that stood still does not ask its leader')
  for (const [what, message, sender, stopped, awayMs, bugs] of [
    ['by the last message that it needed to lead', 'ackNewLeader', 1, 2, 500, [unasked, deposed]],
    ['by the message that lets it serve', 'upToDate', 2, 1, 500, [unasked]],
    ['by that message when the session of its client has expired', 'upToDate', 2, 1, 10_000, [leasesForGood]],
  ] as const)
    plays(
      `gives no stale answer when it is woken ${what}`,
      () => {
        const script = Script.begin(3)
        script.writes(script.client(3), 2)
        script.allHaveAll()
        const client = script.world.client({ embedded: true, timeoutMs: 4000, keepsCounting: true })
        client.attach(script.peer(stopped))
        script.until('attached', () => client.attached)
        script.all('all have its session', ({ id }) => script.has(id, script.ledger.last))
        const held = script.holdLink(sender, stopped, [message])
        script.crash(3)
        script.until('the message is in flight', () => held.waiting)
        const call = client.call({ kind: 'exists', path: '/new', watch: false })!
        script.peer(stopped).pause()
        held.release()
        script.run(20)
        script.reset(sender, stopped)
        for (const id of [sender, 3]) script.holdLink(id, stopped, ['notification'])
        script.start(3)
        script.until('another leads', () => script.leader !== undefined && script.status(3).serving)
        script.answered(script.client(3).write('/new'))
        script.run(awayMs)
        script.peer(stopped).resume()
        script.run(20)
        script.soon('Z24', 'it does not lead', () => script.status(stopped).role !== 'leading', 2000)
        script.releaseAll()
        script.soon('L2', 'it ends', () => call.outcome !== undefined, 2000)
        const { outcome } = call
        const old = outcome?.kind === 'answered' && outcome.response.kind === 'error'
        script.demand('C14', 'no stale answer', !old)
        if (client.attached) client.call({ kind: 'closeSession' })
        script.serving(1, 2, 3)
        script.end()
      },
      ...bugs,
    )
})
