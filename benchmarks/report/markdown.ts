/**
 * Fills the marked places of a Markdown page from reports. A place lies between `<!-- KIND: NAMES -->` and
 * `<!-- end -->`. A name is that of a question, or the `id` of a figure.
 * - `figures` is a table, with the peers that are ahead in bold. `cpu` has the CPU time per operation of those figures.
 * - `sizes` is a table of vivarium's figures, with a column for each size and the growth from the first to the last.
 * - `summary` is like `figures`, with one column for vivarium, and each ratio in words, such as `7 × faster`.
 * - `run` names the command, the machine and the programs behind those figures.
 * A line below each table names its release and its Node.js, because the tables of a page may be from different runs.
 */
import type { Figure } from '../question.ts'
import { type Row, rowsOf, shown } from './comparisons.ts'
import type { Report } from './page.ts'
import { type Column, cellsOf, figureText, IN_WORDS, UNSETTLED } from './table.ts'

const PLACE = /^<!-- (figures|cpu|sizes|summary|run): (.*) -->\n[\s\S]*?^<!-- end -->$/gm
const COLUMNS = 120
const NOT_MEASURED = 'Not measured in this run.'

/**
 * Only the places for which the reports have every name change. The figures of a run with `--rows` join the rows that
 * a table has, if its versions are the same.
 * @param reports a row comes from the last one among those with the most contestants for it. So the warm-up of a run
 * with `--alone` does not hide the peers.
 */
export function filledPage(page: string, reports: readonly Report[]): string {
  const ids = new Set(reports.flatMap(({ figures }) => figures.map(({ id }) => id)))
  const all = [...ids].flatMap(id =>
    reports
      .map(({ figures }) => figures.filter(figure => figure.id === id))
      .reduce((kept, later) => (later.length >= kept.length ? later : kept)),
  )
  return page.replace(PLACE, (place, kind: keyof typeof CONTENTS, names: string) => {
    const byName = names.split(' ').map(name => all.filter(({ id, question }) => [id, question].includes(name)))
    const named = byName.flat()
    const sources = reports.filter(({ figures }) => named.some(each => figures.includes(each)))
    const hasEveryName = byName.every(some => some.length > 0)
    const addsRows = kind === 'figures' && sources.some(({ rows }) => rows !== undefined)
    const versions = kind === 'run' ? [] : versionsOf(named)
    if (addsRows ? !versions.every(line => place.split('\n').includes(line)) : !hasEveryName) return place
    const measured = CONTENTS[kind](named, sources)
    const lines = addsRows ? joinedTables(place.split('\n'), measured) : measured
    return [place.split('\n', 1)[0], '', ...lines, ...versions, '', '<!-- end -->'].join('\n')
  })
}

/** The lines below a table. */
function versionsOf(figures: readonly Figure[]): string[] {
  const all = (key: 'release' | 'node') => [...new Set(figures.flatMap(figure => figure[key] ?? []))].join(' and ')
  return all('release') === '' ? [] : ['', `vivarium ${all('release')}, Node.js ${all('node')}`]
}

/** A later row replaces the one with its label, or comes last. The columns are those of the earlier table. */
function joinedTables(earlier: readonly string[], later: readonly string[]): string[] {
  const cellsIn = (lines: readonly string[]) =>
    lines
      .filter(line => line.startsWith('|'))
      .map(line =>
        line
          .slice(1, -1)
          .split('|')
          .map(cell => cell.trim()),
      )
  const [laterHead, , ...laterRows] = cellsIn(later)
  const [head = laterHead!, , ...rows] = cellsIn(earlier)
  const added = laterRows.map(row => head.map(column => row[laterHead!.indexOf(column)] ?? '–'))
  const lines = linesOf([head, ...new Map([...rows, ...added].map(row => [row[0], row])).values()])
  return lines.some(line => line.includes('†')) ? [...lines, '', UNSETTLED] : lines
}

const CONTENTS = {
  figures: (figures: readonly Figure[]) => table(figures),
  cpu: (figures: readonly Figure[]) =>
    table(
      figures.flatMap(({ serverCpuMs: rounds, ...figure }) =>
        rounds === undefined ? [] : { ...figure, rounds, unit: 'ms', better: 'lower' },
      ),
    ),
  sizes: sizesTable,
  summary: summaryTable,
  run: (_: readonly Figure[], reports: readonly Report[]) => runsOf(reports),
}

/** What several runs share is said once. */
function runsOf(reports: readonly Report[]): string[] {
  const all = (key: 'machine' | 'programs' | 'absent' | 'elections') => [...new Set(reports.flatMap(each => each[key]))]
  const facts = [...all('machine'), all('programs').join(', '), ...all('absent'), ...all('elections')]
  return [
    ...reports.map(({ command, at }) => `- One run of \`${command}\` on ${at.slice(0, 10)}`),
    ...facts.filter(line => line !== '').flatMap(line => wrapped(line.split(', '))),
  ]
}

/** One item of a list, wrapped between its parts. */
function wrapped([first, ...others]: readonly string[]): string[] {
  const lines = [`- ${first}`]
  for (const part of others) {
    const last = `${lines.pop()},`
    lines.push(...(`${last} ${part},`.length > COLUMNS ? [last, `  ${part}`] : [`${last} ${part}`]))
  }
  return lines
}

function table(figures: readonly Figure[], ratios?: Column): string[] {
  if (figures.length === 0) return [NOT_MEASURED]
  const cell = (figure: Figure, { ahead }: Row) =>
    ahead.includes(figure) ? `**${figureText(figure)}**` : figureText(figure)
  const lines = linesOf(cellsOf(rowsOf(figures), cell, ratios))
  return figures.some(({ isSettled }) => isSettled === false) ? [...lines, '', UNSETTLED] : lines
}

function summaryTable(figures: readonly Figure[]): string[] {
  return table(
    rowsOf(figures).flatMap(({ own, peers }) => (own ? [{ ...own, who: 'vivarium' }, ...peers] : [])),
    IN_WORDS,
  )
}

function sizesTable(figures: readonly Figure[]): string[] {
  const own = figures.filter(({ who, at }) => who === 'vivarium' && at !== undefined)
  const curves = [...new Set(own.map(({ at }) => at!.curve))].map(curve => own.filter(({ at }) => at!.curve === curve))
  if (curves.length === 0) return [NOT_MEASURED]
  const rows = curves.map(points => {
    const [first, last] = [points[0]!, points.at(-1)!]
    const label = first.at!.curve.endsWith(first.unit) ? first.at!.curve : `${first.at!.curve} (${first.unit})`
    return [label, ...points.map(figureText), (shown(last) / shown(first)).toFixed(1)]
  })
  return linesOf([['', ...curves[0]!.map(({ at }) => `${at!.x} ${at!.axis}`), 'growth'], ...rows])
}

function linesOf([head, ...rows]: readonly (readonly string[])[]): string[] {
  return [head!, head!.map(() => '---'), ...rows].map(cells => `| ${cells.join(' | ')} |`.replace('|  |', '| |'))
}
