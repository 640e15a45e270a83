/**
 * Members leave or lose their disks right after the first start. The others continue (Z29), or the leader stays (L7).
 */
import { Roles } from '../../../../lib/core/roles.ts'
import { replaceGetter } from '../../mutants/mutant.ts'
import { type Bug, mutant, plays } from '../played.ts'
import { Script } from '../script.ts'

const closesAtOnce: Bug = {
  name: 'a peer closes though the others need it',
  rows: ['L7'],
  apply: () => replaceGetter(Roles.prototype, 'neededBy', () => () => []),
}

/** Peer 5 leads 3 and 4. Peers 1 and 2 took part in the election and have no history yet. */
function ledByThree(): Script {
  const script = new Script(5)
  for (const to of [1, 2]) script.holdLink(5, to, ['leaderInfo'])
  script.start(1, 2, 3, 4, 5)
  script.serving(3, 4, 5)
  const without = [1, 2].every(id => script.peer(id).disk.epochs.current === 0)
  script.reached('5 leads three', script.leader === 5 && without)
  return script
}

function closes(script: Script, id: number): void {
  script.peer(id).receive({ kind: 'close' })
  script.until(`${id} has closed`, () => !script.peer(id).isUp)
}

describe('the first start', () => {
  plays(
    'two leaders close one after the other, and the remaining three peers continue',
    () => {
      const script = ledByThree()
      closes(script, 5)
      script.soon('L1', 'there is a leader again', () => script.leader !== undefined)
      closes(script, script.leader!)
      const left = [1, 2, 3, 4].filter(id => script.peer(id).isUp)
      script.soon('L1', `${left} serve`, () => left.every(id => script.status(id).serving))
      script.end()
    },
    mutant('a leader counts no voter without a history, not even one that was at the first start'),
  )

  plays(
    'an initial voter that has lost its disk does not outvote later writes',
    () => {
      const script = ledByThree()
      const write = script.client(4).write()
      script.answered(write)
      script.crash(3, 4, 5)
      script.crash(1)
      script.peer(1).disk.store.wipe()
      script.world.notify(observer => observer.wiped?.(script.peer(1)))
      script.start(1, 3)
      script.run(20_000)
      script.demand('Z29', 'no peer leads', script.leader === undefined)
      script.start(4)
      script.soon('L1', 'with another that has it they go on', () => script.leader !== undefined)
      script.demand('Z13', 'with what was written', script.has(script.leader!, script.zxidOf(write)))
      script.end()
    },
    mutant('a wiped disk gets the mark of the first start'),
  )

  plays(
    'a leader that closes stays until a member with a new disk has its history',
    () => {
      const script = Script.begin(3)
      script.writes(script.client(2), 3)
      script.crash(1)
      script.peer(1).disk.store.wipe()
      script.world.notify(observer => observer.wiped?.(script.peer(1)))
      const held = script.holdLink(3, 1, ['newLeader'])
      script.start(1)
      script.until('the history of 1 is on its way', () => held.waiting)
      script.peer(3).receive({ kind: 'close' })
      script.run(100)
      held.release()
      script.until('3 has closed', () => !script.peer(3).isUp)
      script.soon('L7', 'the others go on', () => [1, 2].every(id => script.status(id).serving))
      script.end()
    },
    closesAtOnce,
  )
})
