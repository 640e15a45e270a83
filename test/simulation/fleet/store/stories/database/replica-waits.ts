/** A database shows a commit whose wait for the synchronous replica has ended without it. */
import type { Story } from '../../store-run.ts'
import type { StoredFleet } from '../../stored-fleet.ts'
import { isRow, NEVER } from '../../virtual-store.ts'
import { begin, isIndexWrite, setting } from './journal-rows.ts'

/** The first write of the index after this call is visible, but fails. No later write gets an answer. */
function loseReplica(fleet: StoredFleet): { readonly hasStruck: boolean } {
  const state = { hasStruck: false }
  fleet.failStore(call => {
    if (call.kind !== 'write' || !(state.hasStruck || isIndexWrite(call))) return undefined
    if (state.hasStruck) return { effectMs: NEVER, answerMs: NEVER }
    state.hasStruck = true
    return { effectMs: 1, answerMs: 2, fails: true }
  })
  fleet.failStore(call => (isRow(call) ? { effectMs: NEVER, answerMs: 1, fails: true } : undefined))
  return state
}

async function checkUnconfirmed(fleet: StoredFleet, ms: number): Promise<void> {
  const before = fleet.writes.confirmed
  fleet.application.write(fleet.leader.machine).catch(fleet.verdict.fail)
  await fleet.pass(ms)
  fleet.check('A20', fleet.writes.confirmed > before && 'a read has confirmed a write')
  fleet.heal()
  fleet.application.isIdle = false
  await fleet.takeWrites('A20', fleet.wanted)
}

export const replicaWaits: Story[] = [
  {
    name: 'A20: no read confirms a commit that has failed while it waited for its replica',
    setting,
    async play(fleet) {
      await begin(fleet, 1)
      const replica = loseReplica(fleet)
      await checkUnconfirmed(fleet, 4000)
      fleet.check('A20', !replica.hasStruck && 'no commit has failed')
    },
  },
  {
    name: 'A20: no read confirms an overdue commit whose repeat is refused',
    setting,
    async play(fleet) {
      await begin(fleet, 1)
      let sent = 0
      fleet.failStore(call => {
        if (isRow(call)) return { effectMs: NEVER, answerMs: 1, fails: true }
        if (!isIndexWrite(call) || ++sent === 2) return undefined
        return { effectMs: sent === 1 ? 1 : NEVER, answerMs: NEVER }
      })
      await checkUnconfirmed(fleet, 4500)
    },
  },
]
