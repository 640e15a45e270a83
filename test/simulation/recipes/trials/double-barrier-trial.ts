/**
 * Callers that meet at a double barrier, work, and end together.
 * K9: they enter when enough have arrived, and none leaves before all that entered together have finished.
 */
import { DoubleBarrier } from '../../../../lib/recipes/index.ts'
import { Violation } from '../../checkers/violation.ts'
import type { Held } from '../grants.ts'
import { hold, leftIn } from '../work.ts'
import type { MakeTrial } from './trial.ts'

const PATH = '/recipes/double-barrier'
const READY = 'ready'
const MEMBERS = 2

export const doubleBarrierTrial: MakeTrial = world => {
  const { chain, grants, random } = world
  const membersAt = (zxid: bigint): readonly string[] =>
    (chain.before(PATH, zxid)?.children ?? []).filter(name => name !== READY)
  return {
    async work(life) {
      const barrier = new DoubleBarrier(life.zk, PATH, { members: MEMBERS, name: life.name })
      while (life.goesOn) {
        await life.pause(random.waiting(50))
        const lease = await life.wait(
          'enter',
          limits => barrier.enter(limits),
          () => !life.goesOn,
        )
        if (lease === undefined) continue
        const mine = lease.path.slice(PATH.length + 1)
        // The members present when the count was first reached. A later member may belong to the next round.
        let round: readonly string[] = []
        const together = chain.someSince(BigInt(lease.fence), at => {
          round = membersAt(at)
          return round.length >= MEMBERS && round.includes(mine)
        })
        if (!together) throw new Violation('K9', `${life.name} enters alone`)
        const held: Held = { what: 'the round', lease, life }
        grants.granted(held, () => false)
        await hold(world, held)
        // A call that is given up still leaves the barrier, so it may take longer than its signal.
        const { signal, cancel } = life.givingUp(() => !life.goesOn)
        const leave = (): Promise<boolean> => barrier.leave({ signal }).then(() => true)
        const over = await life.call('leave', leave, ['ABORTED', 'LEASE_LOST'])
        cancel()
        const others = round.filter(name => name !== mine && chain.now(`${PATH}/${name}`) !== undefined)
        if (over && others.length > 0) throw new Violation('K9', `${life.name} has left before ${others}`)
        await life.call('release', () => lease.release())
      }
    },
    unsettled: () => {
      const left = leftIn(chain, PATH)
      // The znode stays until the next round if members have died.
      return chain.now(PATH)?.children.length === 1 && chain.now(`${PATH}/${READY}`) ? undefined : left
    },
  }
}
