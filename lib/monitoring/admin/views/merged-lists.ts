/**
 * Merges the lists of several members. Each member knows all sessions, but only its own clients and their watches.
 * A member may have answered twice: in the process, and through its client port.
 */
import {
  bySessionWeight,
  type InspectedSession,
  type Inspections,
  ROWS_MAX,
} from '../../../model/messages/inspection.js'

export function mergedSessions(lists: readonly Inspections['sessions'][]): Inspections['sessions'] {
  const sessions = new Map<string, InspectedSession>()
  for (const row of lists.flatMap(({ rows }) => rows))
    if (sessions.get(row.session)?.client === undefined) sessions.set(row.session, row)
  return {
    rows: [...sessions.values()].sort(bySessionWeight).slice(0, ROWS_MAX),
    total: Math.max(sessions.size, ...lists.map(({ total }) => total)),
    partial: lists.some(({ partial }) => partial),
  }
}

export function mergedWatches(lists: readonly Inspections['watches'][]): Inspections['watches'] {
  const ofMembers = [...new Map(lists.map(list => [list.rows[0]?.member, list])).values()]
  return {
    rows: ofMembers.flatMap(({ rows }) => rows).slice(0, ROWS_MAX),
    total: ofMembers.reduce((sum, { total }) => sum + total, 0),
    partial: lists.some(({ partial }) => partial),
  }
}
