/**
 * TRUNC: exactly the entries that only a deposed leader had are removed, on the disk and in memory. Peer 3 of
 * three leads at first, then peer 2.
 */
import { appendedBehind, cutForgotten } from '../bugs.ts'
import { withWrites } from '../openings.ts'
import { mutant, plays } from '../played.ts'
import type { Script } from '../script.ts'

/** Peer 3 is away with two writes that no other peer has, and peer 2 leads. `common` is the last shared entry. */
function deposed(leave: (script: Script) => void) {
  const { script, writer } = withWrites(3)
  script.allHaveAll()
  const common = script.lastOn(3)
  const own = script.writeAlone(writer, 2)
  leave(script)
  script.until('2 leads', () => script.leader === 2)
  script.serving(1, 2)
  // The held proposals of peer 3 were lost with its links.
  script.releaseAll()
  return { script, common, own }
}
const crashed = (script: Script): void => script.crash(3)
const cutOff = (script: Script): void => script.cut(3, 1, 2)

/** Whether the logs on the disks of peers 2 and 3 are equal. */
function same(script: Script): boolean {
  const log = (id: number): string => JSON.stringify(script.log(id).map(({ zxid, previous }) => [zxid, previous]))
  return log(3) === log(2)
}

describe('TRUNC', () => {
  plays(
    'ZOOKEEPER-2845: a deposed leader that never went down drops its uncommitted write, in memory and on the disk',
    () => {
      const { script, common, own } = deposed(cutOff)
      script.writes(script.client(2), 1)
      const { life } = script.peer(3)
      script.until('3 looks, with its own write', () => script.status(3).role === 'looking' && script.has(3, own))
      script.heal(3, 1, 2)
      script.serving(3)
      const [truncate] = script.recording.receives(3, 2, 'truncate')
      script.reached('its log was cut, and it never went down', truncate !== undefined && script.peer(3).life === life)
      script.demand('Z19', 'where the two part', truncate!.message.after.counter === common.counter && same(script))
      script.restart(3)
      script.demand('Z22', 'a restart gives the same', same(script))
      script.end()
    },
    mutant('a log is cut in memory only'),
  )

  for (const where of ['before it is done', 'when it is done'] as const)
    plays(
      `ZOOKEEPER-5094: a synchronisation that is interrupted after TRUNC, ${where}, leaves no gap`,
      () => {
        const { script, own } = deposed(crashed)
        const writer = script.client(2)
        script.writes(writer, 2)
        const since = script.recording.event
        const disk = script.holdDisk(3, 'truncate')
        const link = script.holdLink(2, 3, ['diff'])
        script.start(3)
        script.until('3 is to cut its log', () => disk.waiting)
        if (where === 'when it is done') {
          disk.release()
          script.until('DIFF is on its way', () => link.waiting)
        }
        script.reached('where it is said', script.has(3, own) === (where === 'before it is done'))
        script.reset(2, 3)
        script.writes(writer, 2)
        disk.release()
        link.release()
        script.serving(3)
        script.reached('it came again', script.recording.receives(3, 2, 'newLeader', since).length === 1)
        script.demand('Z14', 'there is no gap', same(script))
        script.restart(3)
        script.end()
      },
      cutForgotten,
    )

  plays(
    'ZOOKEEPER-1154, ZOOKEEPER-1156: a peer with the longest log that missed the election loses exactly the entries that only it has',
    () => {
      const { script, common, own } = deposed(crashed)
      script.writes(script.client(2), 1)
      script.comeBack(3)
      script.reached('its log was cut', script.recording.receives(3, 2, 'truncate').length === 1)
      script.demand('Z20', 'not too much', script.has(3, common))
      script.demand('Z19', 'not too little', !script.has(3, own) && same(script))
      script.end()
    },
    mutant('a log is cut one entry too early'),
    mutant('a log is cut one entry too late'),
  )

  plays(
    'ZOOKEEPER-1489: entries logged after TRUNC are there at the next start',
    () => {
      const { script } = deposed(crashed)
      const writer = script.client(2)
      script.comeBack(3)
      script.reached('its log was cut', script.recording.receives(3, 2, 'truncate').length === 1)
      script.writes(writer, 3)
      const lastZxid = script.ledger.last
      script.until('2 and 3 have them', () => script.has(2, lastZxid) && script.has(3, lastZxid))
      script.crash(1, 2, 3)
      script.start(3)
      script.demand('Z14', 'it begins with what it wrote', script.has(3, lastZxid) && same(script))
      script.start(1)
      script.demand('Z21', 'and leads with it', script.led(1, 3) === 3 && script.has(1, lastZxid))
      script.end()
    },
    appendedBehind,
  )

  plays(
    'ZOOKEEPER-3701: when the disk is full at TRUNC the peer stops, and is synchronised when there is room again',
    () => {
      const { script, own } = deposed(crashed)
      script.writes(script.client(2), 1)
      const { disk } = script.peer(3)
      const held = script.holdDisk(3, 'truncate')
      script.start(3)
      script.until('3 is to cut its log', () => held.waiting)
      disk.full = true
      held.release()
      script.demand('D2', 'it stops', !script.peer(3).isUp && script.peer(3).stoppedBy !== 'closed')
      script.reached('its log is as it was', script.has(3, own))
      disk.full = false
      script.comeBack(3)
      script.demand('Z20', 'there is one history', same(script))
      script.end()
    },
    mutant('a peer goes on after a write that failed'),
  )
})
