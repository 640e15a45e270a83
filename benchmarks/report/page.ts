/** The report as one HTML page that needs no other file: ratios, plots, and all figures. */
import { documentOf, paragraph, section, table } from '../../lib/cli/bench/report/html.ts'
import { readable } from '../../lib/cli/bench/report/numbers.ts'
import { lines, percentiles, type Series } from '../../lib/cli/bench/report/plots.ts'
import { CONTESTANTS, type Contestant } from '../contestants.ts'
import type { Figure } from '../question.ts'
import { median } from '../statistics.ts'
import { type Bar, comparison, stacked } from './bars.ts'
import { rowsOf } from './comparisons.ts'
import { style } from './style.ts'
import { byTable, cellsOf, cpuText, figureText, peersAhead } from './table.ts'

export interface Report {
  /** The hardware and Node.js. */
  readonly machine: string
  /** The programs and their versions. */
  readonly programs: readonly string[]
  /** Peers that did not take part, with the reason. */
  readonly absent: readonly string[]
  /** What a reader must know to compare, such as what a contestant loses at a crash. */
  readonly notes?: readonly string[]
  /** When the run began, in ISO 8601. */
  readonly at: string
  readonly command: string
  /** Those of `--rows`. The other rows of their tables were not measured. */
  readonly rows?: readonly string[] | undefined
  readonly figures: readonly Figure[]
  /** One sentence for each election that no question caused on purpose. */
  readonly elections: readonly string[]
}

/** A timeline from here on is shown in minutes. */
const LONG_MS = 60_000
const ABOUT_SERVERS = `<h2>How to compare the servers</h2>
<ul>
<li>Every server syncs to disk before it acknowledges a write. All servers and the load share this machine.</li>
<li><b>vivarium</b> is its client port. It and ZooKeeper get the same load from the same generator.</li>
<li>† marks servers whose CPU time had not settled.</li>
<li><b>embedded</b> is the same ensemble, loaded from inside its leader. The CPU time of the load is in the servers'.</li>
<li><b>start</b> is three members of <code>start()</code> with its defaults, loaded from inside too.</li>
<li><b>minimal</b> is three Node.js processes that do only the disk and network I/O of a write.</li>
<li>etcd gets its load over gRPC from another generator, with one key and value for each server.
Its rates compare, its load's CPU time does not.</li>
</ul>`

export function pageOf(report: Report): string {
  const { figures } = report
  const body = [
    paragraph([[...report.programs, ...report.absent].join(' · '), `${report.machine} · ${report.at}`, report.command]),
    '<p>A ratio divides the figure of vivarium by that of the best other product. Brackets show its range.</p>',
    byTable(figures)
      .map(some => table(cellsOf(rowsOf(some), figureText)))
      .join('<br>'),
    ...[report.notes ?? [], peersAhead(figures), report.elections].map(paragraph),
    section('Side by side', comparisons(figures)),
    section('Rates', curves(figures)),
    section('Latencies', latencies(figures)),
    section('Over time', timelines(figures)),
    section('What a value is made of', partsOf(figures)),
    '<h2>All figures</h2>',
    '<p>The median of the rounds, then the lowest and the highest. CPU time is for one operation.</p>',
    figureTable(figures),
    figures.some(figure => figure.table === undefined) ? ABOUT_SERVERS : '',
  ]
  return documentOf('vivarium beside other products', body, style)
}

/** One plot for each row that compares contestants. */
function comparisons(figures: readonly Figure[]): string[] {
  return rowsOf(figures).flatMap(({ figures: row }) => {
    const { what, unit, better } = row[0]!
    const bars = row
      .filter(({ rounds }) => rounds.every(Number.isFinite))
      .map(({ who, rounds }) => ({
        name: who,
        value: median(rounds),
        range: [Math.min(...rounds), Math.max(...rounds)] as const,
      }))
    return better === undefined || bars.length < 2 ? [] : comparison(`${what} (${better} is better)`, unit, bars)
  })
}

/** One plot for each curve that figures name and that has two points or more. */
function curves(figures: readonly Figure[]): string[] {
  const names = new Set(figures.flatMap(({ at }) => at?.curve ?? []))
  return [...names].flatMap(curve => {
    const own = figures.filter(({ at }) => at?.curve === curve)
    const points = (who: Contestant) =>
      own.filter(figure => figure.who === who).map(figure => [figure.at!.x, median(figure.rounds)] as const)
    const xs = [...new Set(own.map(({ at }) => at!.x))].sort((a, b) => a - b)
    if (xs.length === 1) return []
    const marks = xs.map(x => [x, x.toLocaleString('en')] as const)
    return lines(
      curve,
      { title: own[0]!.at!.axis, logarithmic: xs[0]! > 0, marks },
      { title: own[0]!.unit },
      of(points),
    )
  })
}

function latencies(figures: readonly Figure[]): string[] {
  const ids = new Set(figures.filter(figure => figure.latencies !== undefined).map(({ id }) => id))
  return [...ids].map(id => {
    const own = figures.filter(figure => figure.id === id && figure.latencies !== undefined)
    return percentiles(
      own[0]!.what,
      own.map(({ who, latencies }) => ({ name: who, colour: who, latencies: latencies! })),
    )
  })
}

function timelines(figures: readonly Figure[]): string[] {
  const ids = new Set(figures.filter(({ timeline }) => timeline !== undefined).map(({ id }) => id))
  return [...ids].map(id => {
    const own = figures.filter(figure => figure.id === id && figure.timeline !== undefined)
    const last = Math.max(...own.flatMap(({ timeline }) => timeline!.points.map(([ms]) => ms)))
    const [title, unitMs] = last < LONG_MS ? (['ms', 1] as const) : (['minutes', 60_000] as const)
    const points = (who: Contestant) =>
      (own.find(figure => figure.who === who)?.timeline?.points ?? []).map(([ms, y]) => [ms / unitMs, y] as const)
    return lines(own[0]!.what, { title }, { title: own[0]!.timeline!.unit }, of(points))
  })
}

function partsOf(figures: readonly Figure[]): string[] {
  const ids = new Set(figures.filter(({ parts }) => parts !== undefined).map(({ id }) => id))
  return [...ids].map(id => {
    const own = figures.filter(figure => figure.id === id && figure.parts !== undefined)
    return stacked(
      own[0]!.what,
      own[0]!.unit,
      own.map(({ who, parts }): Bar => ({ name: who, parts: parts! })),
    )
  })
}

function of(points: (who: Contestant) => Series['points']): Series[] {
  return CONTESTANTS.map(who => ({ name: who, colour: who, points: points(who) })).filter(
    each => each.points.length > 0,
  )
}

function figureTable(figures: readonly Figure[]): string {
  const rows = figures.map(({ what, who, unit, rounds, serverCpuMs, loadCpuMs, detail }) => {
    const range = `${readable(Math.min(...rounds))} – ${readable(Math.max(...rounds))}`
    const cpu = [serverCpuMs, loadCpuMs].map(each => (each === undefined ? '' : cpuText(each)))
    return [what, who, `${readable(median(rounds))} ${unit}`, range, ...cpu, detail ?? '']
  })
  return table([['what', 'who', 'median', 'range', 'servers, ms', 'load, ms', ''], ...rows])
}
