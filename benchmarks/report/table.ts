/** The figures as tables: the cells that every form of the report shares, and the form for a terminal. */
import { inColumns, readable } from '../../lib/cli/bench/report/numbers.ts'
import { CONTESTANTS, type Contestant, LIBRARIES } from '../contestants.ts'
import type { Figure } from '../question.ts'
import { median } from '../statistics.ts'
import { type Ratio, type Row, rowsOf, shown } from './comparisons.ts'

export const UNSETTLED = '† Its warm-up had not settled within the limit of `--settle`.'

/** The figures of each table: the servers, the client libraries, and each that figures name. */
export function byTable(figures: readonly Figure[]): Figure[][] {
  const nameOf = ({ table, who }: Figure) =>
    table ?? ((LIBRARIES as readonly Contestant[]).includes(who) ? 'libraries' : 'servers')
  return [...new Set(figures.map(nameOf))].map(name => figures.filter(figure => nameOf(figure) === name))
}

export function tableOf(figures: readonly Figure[]): string {
  const cell = (figure: Figure) =>
    `${figureText(figure)}${figure.serverCpuMs === undefined ? '' : ` (${cpuText(figure.serverCpuMs)} ms)`}`
  const tables = byTable(figures).map(some => inColumns(cellsOf(rowsOf(some), cell)).join('\n'))
  return [...tables, ...(figures.some(({ isSettled }) => isSettled === false) ? [UNSETTLED] : [])].join('\n\n')
}

export interface Column {
  readonly head: string
  text(row: Row): string
}

const AS_NUMBERS: Column = { head: 'ratio', text: ({ ratio }) => ratioText(ratio) }
export const IN_WORDS: Column = { head: 'beside the best other', text: ratioInWords }

/** The head and the rows. There is a column for each contestant that has a figure, and one for the ratios. */
export function cellsOf(
  rows: readonly Row[],
  cell: (figure: Figure, row: Row) => string,
  ratios = AS_NUMBERS,
): string[][] {
  const contestants = CONTESTANTS.filter(who => rows.some(row => row.figures.some(figure => figure.who === who)))
  const hasRatios = rows.some(({ ratio }) => ratio !== undefined)
  const cells = rows.map(row => {
    const { what, unit } = row.figures[0]!
    const figures = contestants.map(who => row.figures.find(figure => figure.who === who))
    return [
      `${what} (${unit})`,
      ...figures.map(figure => (figure === undefined ? '–' : cell(figure, row))),
      ...(hasRatios ? [ratios.text(row)] : []),
    ]
  })
  return [['', ...contestants, ...(hasRatios ? [ratios.head] : [])], ...cells]
}

export const figureText = (figure: Figure): string =>
  `${readable(shown(figure))}${figure.isSettled === false ? '†' : ''}`

function ratioText(ratio: Ratio | undefined): string {
  if (ratio === undefined) return '–'
  const text = (value: number) =>
    value >= 0.1 && value < 10 ? value.toFixed(2) : readable(Number(value.toPrecision(2)))
  const { value, low, high } = ratio
  return low === high ? text(value) : `${text(value)} (${text(low)}–${text(high)})`
}

/** The words have no range, so they claim a lead only if every round had one. */
function ratioInWords({ own, ratio }: Row): string {
  if (own === undefined || ratio === undefined) return '–'
  const { value, low, high } = ratio
  const isAhead = own.better === 'higher' ? value > 1 : value < 1
  const factor = Number(Math.max(value, 1 / value).toPrecision(2))
  if (factor === 1 || (isAhead && low <= 1 && high >= 1)) return 'about the same'
  const [ahead, behind] = own.unit === 'MiB' ? ['less memory', 'more memory'] : ['faster', 'slower']
  return `${readable(factor)} × ${isAhead ? ahead : behind}`
}

/** One sentence for each figure of a peer that is better than vivarium's. */
export function peersAhead(figures: readonly Figure[]): string[] {
  const text = (figure: Figure) => `${readable(shown(figure))}${figure.unit === '/s' ? '' : ' '}${figure.unit}`
  return rowsOf(figures).flatMap(({ own, ahead }) =>
    ahead.map(peer => `${peer.who} is ahead in "${peer.what}": ${text(peer)} to ${text(own!)}`),
  )
}

/** The median of CPU times in ms. A local read takes less than a thousandth. */
export function cpuText(rounds: readonly number[]): string {
  const ms = median(rounds)
  return ms < 0.01 ? String(Number(ms.toPrecision(2))) : ms.toFixed(3)
}
