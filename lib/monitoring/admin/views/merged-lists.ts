/**
 * Merges the lists of several members. Each member knows all sessions, but only its own clients and their watches.
 * A member may have answered twice: in the process, and through its client port.
 */
import {
  bySessionWeight,
  type InspectedSession,
  type Inspections,
  ROWS_MAX,
} from '../../../model/messages/inspection.ts'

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
  const rows = ofMembers.flatMap(({ rows }) => rows).sort((a, b) => Number('bus' in a) - Number('bus' in b))
  const counts = new Map<string, number>()
  for (const { path, count } of ofMembers.flatMap(({ buses = [] }) => buses))
    counts.set(path, (counts.get(path) ?? 0) + count)
  return {
    rows: rows.slice(0, ROWS_MAX),
    ...(counts.size > 0 && { buses: Array.from(counts, ([path, count]) => ({ path, count })) }),
    total: ofMembers.reduce((sum, { total }) => sum + total, 0),
    partial: lists.some(({ partial }) => partial),
  }
}
