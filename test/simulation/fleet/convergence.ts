/** The state that a fleet must converge to when the faults have ended (P6). */
import { votersOf } from '../../../lib/model/members/ensemble-config.ts'
import type { DynamicConfig } from '../../../lib/model/members/member-list.ts'
import { sameZxid } from '../../../lib/model/zxid.ts'
import { addressOf } from '../../../lib/testing/virtual/virtual-transport.ts'
import type { Fleet } from './fleet.ts'

/** Describes the first condition that does not hold yet. */
export function unsettled(fleet: Fleet): string | undefined {
  const { machines, history, scenario } = fleet
  const list = history.committed
  if (list === undefined) return 'no ensemble is bootstrapped'
  for (const { id, host, opened, addressNumber } of machines) {
    if (host === undefined) return `machine ${id} does not open`
    const { serving, peer, appliedList } = host.core.status
    if (!serving) return `machine ${id}: ${opened!.health().reasons.join('; ')}`
    if (!sameZxid(appliedList.version, list.version) || appliedList.former) return `machine ${id} has an old list`
    const entry = list.members.find(member => member.id === peer)
    if (entry === undefined && scenario.kind === 'listed') continue
    if (entry === undefined || entry.leaving) return `machine ${id} is no member`
    if (entry.address !== addressOf(addressNumber))
      return `machine ${id} is at ${addressNumber}, and listed at ${entry.address}`
  }
  return scenario.kind === 'listed' ? undefined : leftToAutopilot(fleet, list)
}

function leftToAutopilot({ machines, scenario, leader }: Fleet, list: DynamicConfig): string | undefined {
  const voting = votersOf(list)
  const waiting = `${leader?.host?.autopilot?.waiting}`
  if (list.members.length > machines.size) return `dead members are listed: ${waiting}`
  if (voting.size !== scenario.voters && !waiting.includes('one zone')) return `${voting.size} vote: ${waiting}`
  const votes = list.members.map(({ zone }) => list.members.filter(each => voting.has(each.id) && each.zone === zone))
  const most = Math.max(...votes.map(({ length }) => length))
  const passedOver = list.members.find(({ standby }, index) => standby && votes[index]!.length < most - 1)
  return passedOver && `the zone of standby ${passedOver.id} has too few votes`
}
