/** The figures as a table on the terminal. */
import { type Contestant, type Figure, LIBRARIES, SERVERS } from '../question.js'
import { median } from '../statistics.js'
import type { Verdict } from './goals.js'

/** One table for the servers and one for the client libraries, if they were measured. */
export function tableOf(figures: readonly Figure[]): string {
  const servers = figures.some(({ who }) => who === 'Redis') ? ([...SERVERS, 'Redis'] as const) : SERVERS
  const tables = [servers, LIBRARIES].flatMap((contestants: readonly Contestant[]) => {
    const theirs = figures.filter(({ who }) => contestants.includes(who))
    return theirs.length === 0 ? [] : tableFor(contestants, theirs)
  })
  return tables.join('\n\n')
}

/** One row for each thing measured, one column for each contestant: the median, and the servers' CPU time. */
function tableFor(contestants: readonly Contestant[], figures: readonly Figure[]): string {
  const ids = [...new Set(figures.map(figure => figure.id))]
  const rows = ids.map(id => {
    const mine = figures.filter(figure => figure.id === id)
    const cells = contestants.map(who => cell(mine.find(figure => figure.who === who)))
    return [`${mine[0]!.what} (${mine[0]!.unit})`, ...cells]
  })
  return aligned([['', ...contestants], ...rows])
}

function cell(figure: Figure | undefined): string {
  if (figure === undefined) return '–'
  const cpu = figure.serverCpuMs === undefined ? '' : ` (${cpuText(figure.serverCpuMs)} ms)`
  return `${readable(median(figure.rounds))}${cpu}`
}

/** What was wanted and what was reached. Factors are to the better peer of the run. */
export function verdictsOf(verdicts: readonly Verdict[]): string {
  if (verdicts.length === 0) return ''
  const rows = verdicts.map(({ what, wanted, reached, met }) => [
    what,
    wanted,
    reached ?? '–',
    met === undefined ? 'no peer' : met ? 'met' : 'missed',
  ])
  return aligned([['', 'goal', 'reached', 'verdict'], ...rows])
}

/** The median of CPU times in ms. A local read takes less than a thousandth. */
export function cpuText(rounds: readonly number[]): string {
  const ms = median(rounds)
  return ms < 0.01 ? String(Number(ms.toPrecision(2))) : ms.toFixed(3)
}

/** Three digits below a thousand, whole numbers above. */
export function readable(value: number): string {
  return value >= 1000 ? Math.round(value).toLocaleString('en') : String(Number(value.toPrecision(3)))
}

/** Aligns the first column to the left, the others to the right. */
export function aligned(rows: readonly (readonly string[])[]): string {
  const widths = rows[0]!.map((_, column) => Math.max(...rows.map(row => row[column]!.length)))
  return rows
    .map(row => row.map((text, at) => (at === 0 ? text.padEnd(widths[0]!) : text.padStart(widths[at]!))).join('  '))
    .join('\n')
}
