/** The words and the table of a report, which the terminal and the page share. */
import { availableParallelism, cpus } from 'node:os'
import { RELEASE } from '../../../model/release.ts'
import type { Result } from '../measure.ts'
import type { Plan, Settings } from '../plan.ts'
import { inColumns, readable } from './numbers.ts'

/** What is measured, and where. */
export function introOf({ points, loads, hasThreads, hasStore, isFleet }: Plan): string[] {
  const of = (text: (settings: Settings) => unknown) =>
    [...new Set(points.map(({ settings }) => text(settings)))].join(' / ')
  const any = (has: (settings: Settings) => unknown) => points.some(({ settings }) => has(settings))
  const sentence = (...parts: (string | false)[]) => parts.filter(part => part !== false).join(', ')
  const members = sentence(
    `${of(each => each.voters)} voters`,
    any(each => each.observers) && `${of(each => each.observers)} observers`,
    of(each => (each.transport === 'tcp' ? 'tcp with TLS' : each.transport)),
    any(each => each.roundTripMs) && `a round trip of ${of(each => each.roundTripMs)} ms`,
    `data in ${of(each => each.disk ?? 'memory')}`,
    hasStore && 'members of start() with a store',
    !hasStore && (hasThreads ? 'each peer in a thread, as under start()' : 'each peer in the thread of its load'),
  )
  const inFlight = `${of(each => each.inFlight)} in flight ${isFleet ? 'at each server' : 'in each member'}`
  const pace = sentence(
    any(each => each.rate) ? `${of(each => each.rate)} calls a second, at most ${inFlight}` : inFlight,
    `for ${of(each => each.forMs / 1000)} s after a warm-up of ${of(each => each.warmUpMs / 1000)} s`,
  )
  const size = `${of(each => each.valueBytes)} bytes`
  const meanings = new Map([
    ['read', `get of ${size}`],
    ['write', `set of ${size}`],
    ['lock', 'acquire and release of a free lock'],
    ['subscribers', "a write until every member's subscriber has it"],
    ['update', `update of one sharedValue of ${size}, by all members`],
  ])
  const cores = `${availableParallelism()} cores (${cpus()[0]?.model.trim() ?? process.arch})`
  return [
    `vivarium ${RELEASE}, Node.js ${process.version}, ${cores}`,
    isFleet ? 'a running fleet, loaded from this machine in a chroot /vivarium-bench-…' : members,
    pace,
    ...loads.filter(load => meanings.has(load)).map(load => `${load}: ${meanings.get(load)}`),
  ]
}

/** @example labelOf(plan, result) // 'write --voters 5' */
export function labelOf({ varied }: Plan, { load, value }: Pick<Result, 'load' | 'value'>): string {
  return varied === undefined ? load : `${load} --${varied}${varied === 'disk' ? '=' : ' '}${value}`
}

/** The head, and the rows of each load together. */
export function cellsOf(plan: Plan, results: readonly Result[]): string[][] {
  const rows = plan.loads
    .flatMap(load => results.filter(result => result.load === load))
    .map(result => {
      const { perSecond, p50Ms, p99Ms, maxMs, errors, members, longestGap, peakRssBytes = Number.NaN } = result
      const slowest = members.find(({ name }) => name === result.slowest)!
      return [
        labelOf(plan, result),
        ...[perSecond, p50Ms, p99Ms, maxMs, errors].map(readable),
        slowest.name,
        ...[slowest.perSecond, slowest.p99Ms, longestGap.ms, peakRssBytes / 2 ** 20].map(readable),
      ]
    })
  const ofSlowest = ['slowest', 'its calls/s', 'its p99 ms']
  return [['', 'calls/s', 'p50 ms', 'p99 ms', 'max ms', 'errors', ...ofSlowest, 'gap ms', 'peak MiB'], ...rows]
}

/** Each note once, with the measurements that have it. */
export function notesOf(plan: Plan, results: readonly Result[]): string[] {
  return [...new Set(results.flatMap(({ notes }) => notes))].map(note => {
    const labels = results.filter(({ notes }) => notes.includes(note)).map(result => labelOf(plan, result))
    return `${labels.length > 1 && labels.length === results.length ? 'all loads' : labels.join(', ')}: ${note}`
  })
}

export function linesOf(plan: Plan, results: readonly Result[]): string[] {
  const notes = notesOf(plan, results)
  return [...inColumns(cellsOf(plan, results)), ...(notes.length > 0 ? ['', ...notes] : [])]
}
