/**
 * The scripts of the transcripts: a write, an election, a synchronisation and a reconfiguration.
 * All messages take equally long, and so do all writes to a disk. Only session ids are random.
 */
import type { PeerId } from '../../../lib/model/ids.ts'
import { Script } from '../scripted/script.ts'
import { memberOf } from '../world/member-lists.ts'
import type { WorldOptions } from '../world/world.ts'
import { Recorder } from './recorder.ts'

export interface Story {
  readonly title: string
  /** Markdown: what was before, and what to look for. */
  readonly about: string
  play(): readonly string[]
}

/** Peer 3 leads, and `/first` is written. */
function begin(options: Partial<WorldOptions> = {}) {
  const script = new Script(3, { networkMs: 0, diskMs: 0, ...options })
  const recorder = new Recorder(script.world)
  for (const peer of script.world.peers.values()) peer.start()
  script.serving(1, 2, 3)
  const [client, another] = [script.client(1), script.client(3)]
  script.answered(client.write('/first'))
  script.allHaveAll()
  script.run(10)
  return { script, recorder, client, another }
}

export const stories: readonly Story[] = [
  {
    title: 'A write',
    about: `The client is connected to peer 1, and peer 3 leads.

- A peer acknowledges a proposal when it is on its disk.
- So does the leader, with \`leaderAck\`. A follower and the leader are a majority of three, so the follower commits.
- Peer 1 answers after one round trip. The leader commits when an acknowledgement arrives, and sends no COMMIT.`,
    play() {
      const { script, recorder, client } = begin()
      return recorder.linesOf(() => {
        script.answered(client.write('/a'))
        script.run(10)
      })
    },
  },
  {
    title: 'A write with five voters',
    about: `The client is connected to peer 1, and peer 5 leads.

- A follower and the leader are no majority of five, so only the leader knows when to commit.
- Peer 1 answers after two round trips, as in ZooKeeper.`,
    play() {
      const script = new Script(5, { networkMs: 0, diskMs: 0 })
      const recorder = new Recorder(script.world)
      for (const peer of script.world.peers.values()) peer.start()
      script.serving(1, 2, 3, 4, 5)
      const client = script.client(1)
      script.run(10)
      return recorder.linesOf(() => script.answered(client.write('/a')))
    },
  },
  {
    title: 'An election',
    about: `Peer 3 led, and has crashed.

- A looking peer votes for the \`leader\` in its notification. The later epoch wins, then
  the longer log, then the larger id.
- A peer that has accepted epoch 2 follows no leader of epoch 1 any more.
- With the ping, peer 2 confirms that the peers that accepted its epoch still follow it.
- Peer 2 serves when a majority has its history and its epoch on disk.`,
    play() {
      const { script, recorder } = begin()
      return recorder.linesOf(() => {
        script.crash(3)
        script.until('1 has lost its leader', () => !script.status(1).serving)
        script.serving(1, 2)
      })
    },
  },
  {
    title: 'A synchronisation',
    about: `Peer 3 led epoch 1 and crashed with a proposal that no other peer had. Peer 2 leads epoch 2, and \`/b\` was written
meanwhile. Now peer 3 is back. Notifications are left out.

- Peer 2 does not have the last entry of peer 3, so peer 3 truncates its log.
- Peer 3 then gets what it has missed. It acknowledges when all of that, and the epoch, is on its disk.`,
    play() {
      const { script, recorder, client, another } = begin()
      script.writeAlone(another, 1)
      script.crash(3)
      script.until('2 leads', () => script.leader === 2)
      script.releaseAll()
      script.answered(client.write('/b'))
      return recorder.linesOf(() => script.comeBack(3), ['notification', 'ping', 'pong'])
    },
  },
  {
    title: 'A reconfiguration',
    about: `Peer 3 leads and peer 4 observes. One request gives peer 4 a vote and removes peer 3. Notifications are left out.

- The first transaction is a joint configuration. It needs a majority of 1, 2, 3 and a majority of 1, 2, 4.
- The leader proposes the second one when the first is committed. It does not count itself for that one.
- Peer 3 then hands over, and the new voters elect a leader as above.`,
    play() {
      const { script, recorder, client } = begin({ observers: 1, spares: 0, protocol: { reconfigEnabled: true } })
      script.serving(4)
      return recorder.linesOf(() => {
        client.call({ kind: 'reconfig', change: { join: [memberOf(4)], leave: [3 as PeerId] } })
        script.until('3 has handed over', () => script.leader !== 3)
      }, ['notification', 'ping', 'pong'])
    },
  },
]
