/**
 * The time line of elections: the roles of each member that was asked, and one election for each epoch among them.
 * Each member's times are those of its own wall clock.
 */

import type { Election, ElectionsView } from '../page/answers.js'
import type { Sighting } from '../source.js'
import { identified, nameOf } from './ensemble-view.js'

export function electionsView(sightings: readonly Sighting[]): ElectionsView {
  const lanes = [...identified(sightings)]
    .sort((a, b) => (a.id ?? 0) - (b.id ?? 0))
    .map(sighting => ({ name: nameOf(sighting), changes: sighting.roles }))
  const byEpoch = new Map<number, Election>()
  for (const { name, changes } of lanes)
    for (const [index, { at, role, leader, epoch }] of changes.entries()) {
      if (leader === undefined && role !== 'leading') continue
      // A member that joins later sees the same leader, but no election.
      if (at >= (byEpoch.get(epoch)?.at ?? Number.POSITIVE_INFINITY)) continue
      const before = changes[index - 1]
      const leaderlessMs = before?.role === 'looking' ? Math.max(0, at - before.at) : undefined
      byEpoch.set(epoch, { at, epoch, leader: leader === undefined ? name : nameOf({ id: leader }), leaderlessMs })
    }
  return { lanes, elections: [...byEpoch.values()].sort((a, b) => b.epoch - a.epoch) }
}
