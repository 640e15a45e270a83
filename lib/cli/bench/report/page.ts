/** The page of `--out`: the table, and for each load its curve, its percentiles and its latency over time. */
import type { Result } from '../measure.ts'
import type { Plan } from '../plan.ts'
import { documentOf, paragraph, section, table } from './html.ts'
import { readable } from './numbers.ts'
import { type Axis, lines, percentiles, type Series } from './plots.ts'
import { cellsOf, labelOf, notesOf } from './text.ts'

type Timed = Pick<Result, 'p50Ms' | 'p99Ms' | 'maxMs' | 'perSecond'>

const LATENCY = { title: 'ms', logarithmic: true }

export function pageOf(intro: readonly string[], plan: Plan, results: readonly Result[]): string {
  const sections = plan.loads.map(load => {
    const own = results.filter(result => result.load === load)
    return section(load, own.length === 0 ? [] : plotsOf(plan, own))
  })
  const summary = [paragraph(intro), table(cellsOf(plan, results)), paragraph(notesOf(plan, results))]
  return documentOf('vivarium bench', [...summary, ...sections])
}

function plotsOf(plan: Plan, results: readonly Result[]): string[] {
  const distributions = results.map(result => ({
    name: labelOf(plan, result),
    latencies: result.percentiles.map(({ ms }) => ms),
  }))
  const overTime = results.map(result => latencyOverTime(`Latency over time: ${labelOf(plan, result)}`, result))
  const rates = results.map(result => ({
    name: labelOf(plan, result),
    // The last interval is cut short.
    points: result.timeline.slice(0, -1).map(({ atMs, perSecond }) => [atMs / 1000, perSecond] as const),
  }))
  const errors = results.map(result => ({
    name: labelOf(plan, result),
    points: result.timeline.map(({ atMs, errors }) => [atMs / 1000, errors] as const),
  }))
  const hasErrors = results.some(result => result.errors > 0)
  return [
    ...(results.length > 1 ? curveOf(`--${plan.varied}`, results) : []),
    ...overTime,
    percentiles('Percentiles', distributions),
    lines('Rate over time', timeAxis(results[0]!), { title: 'calls/s' }, rates),
    ...(hasErrors ? [lines('Errors over time', timeAxis(results[0]!), { title: 'failed calls' }, errors)] : []),
  ]
}

function curveOf(flag: string, results: readonly Result[]): string[] {
  const x = { title: flag, marks: results.map(({ value }, at) => [at, value!] as const) }
  const points = results.map((result, at) => [at, result] as const)
  return [
    lines(`Rate by ${flag}`, x, { title: 'calls/s' }, [seriesOf('calls/s', 'perSecond', points)]),
    lines(`Latency by ${flag}`, x, LATENCY, latenciesOf(points)),
  ]
}

export function latencyOverTime(title: string, result: Result): string {
  const { timeline, killed, errors, longestGap: gap } = result
  const intervalMs = timeline[1]?.atMs ?? 0
  // A gap that is shorter than two intervals may leave none of them empty.
  const gaps = killed !== undefined || gap.ms > intervalMs ? [gap] : []
  const range = (atMs: number, ms: number) => [atMs / 1000, (atMs + ms) / 1000] as const
  const failing = timeline.filter(interval => interval.errors > 0)
  const bands = [
    {
      name: `no answer for ${readable(gap.ms)} ms`,
      colour: 'colour7',
      ranges: gaps.map(({ atMs, ms }) => range(atMs, ms)),
    },
    {
      name: `errors: ${readable(errors)}`,
      colour: 'colour5',
      ranges: failing.map(({ atMs }) => range(atMs, intervalMs)),
    },
  ]
  // The last interval is cut short.
  const middleOf = (atMs: number) => Math.min(atMs + intervalMs / 2, timeline.at(-1)!.atMs)
  const points = timeline.map(interval => [middleOf(interval.atMs) / 1000, interval] as const)
  return lines(title, { ...timeAxis(result), bands }, LATENCY, latenciesOf(points))
}

function timeAxis({ killed }: Pick<Result, 'killed'>): Axis {
  return { title: 'seconds', event: killed && [killed.atMs / 1000, 'leader killed'] }
}

function latenciesOf(points: readonly (readonly [number, Timed])[]): Series[] {
  return [seriesOf('p50', 'p50Ms', points), seriesOf('p99', 'p99Ms', points), seriesOf('max', 'maxMs', points)]
}

function seriesOf(name: string, field: keyof Timed, points: readonly (readonly [number, Timed])[]): Series {
  return { name, points: points.map(([x, figures]) => [x, figures[field]]) }
}
