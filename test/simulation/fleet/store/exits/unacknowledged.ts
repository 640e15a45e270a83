/** Calls that the leader proposes, and of which it gets no acknowledgement. Only an early commit can answer them. */
import { sameZxid } from '../../../../../lib/model/zxid.ts'
import type { Instance } from '../instance.ts'
import type { StoredFleet } from '../stored-fleet.ts'

/** Long enough for a few requests to reach the leader, and far shorter than any timeout. */
const HELD_MS = 30

export type Call = () => Promise<unknown>

/** Begins the call, and resolves when the leader has proposed its txn. The result says whether it has an answer yet. */
export async function propose(fleet: StoredFleet, call: Call): Promise<() => boolean> {
  const { core } = fleet.leader.machine.host!
  const before = core.status.logged
  let isAnswered = false
  call().then(
    () => (isAnswered = true),
    e => console.log(e),
  )
  const problem = () => sameZxid(core.status.logged, before) && 'the leader has proposed nothing'
  await fleet.ends(problem, HELD_MS, 0.01)
  fleet.check('the set-up', problem())
  return () => isAnswered
}

export function blockToLeader({ ensemble, leader }: StoredFleet, from: readonly Instance[]): void {
  for (const { machine } of from) ensemble.network.block(machine.id, leader.machine.id)
}

export function blockFromLeader({ ensemble, leader }: StoredFleet, to: readonly Instance[]): void {
  for (const { machine } of to) ensemble.network.block(leader.machine.id, machine.id)
}

/**
 * Makes the calls in this order, and resolves with which of them get an answer. The leader hears no member afterwards.
 * It holds the followers' disks back until all requests have arrived. So make only one call in a fleet without disks.
 */
export async function answeredEarly(fleet: StoredFleet, ...calls: Call[]): Promise<boolean[]> {
  const others = fleet.wanted.filter(({ leads }) => !leads)
  if (fleet.setting.hasDisks) for (const { machine } of others) machine.disk.stall(HELD_MS)
  const answers: (() => boolean)[] = []
  for (const call of calls) answers.push(await propose(fleet, call))
  blockToLeader(fleet, others)
  await fleet.pass(3 * HELD_MS)
  return answers.map(isAnswered => isAnswered())
}
