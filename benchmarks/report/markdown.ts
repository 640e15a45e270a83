/**
 * Fills the marked places of a Markdown page from reports. A place lies between `<!-- KIND: NAMES -->` and
 * `<!-- end -->`. A name is that of a question, or the `id` of a figure.
 * - `figures` is a table, with the peers that are ahead in bold.
 * - `summary` is like `figures`, with one column for vivarium, and each ratio in words, such as `7 × faster`.
 * - `network` has three set-ups of vivarium, ZooKeeper and etcd. A peer that is ahead of any of the three is in bold.
 * - `run` names the command, the machine and the programs behind those figures.
 * A line below each table names its release and its Node.js, because the tables of a page may be from different runs.
 */
import type { Contestant } from '../contestants.ts'
import type { Figure } from '../question.ts'
import { type Row, rowsOf, shown } from './comparisons.ts'
import type { Report } from './page.ts'
import { type Column, cellsOf, figureText, IN_WORDS, UNSETTLED } from './table.ts'

const PLACE = /^<!-- (figures|summary|network|run): (.*) -->\n[\s\S]*?^<!-- end -->$/gm
const COLUMNS = 120
const NETWORK_HEADS = new Map<Contestant, string>([
  ['disks', 'vivarium on disks'],
  ['disks-store', 'vivarium on disks with a store'],
  ['postgres-store', 'vivarium on PostgreSQL'],
  ['ZooKeeper', 'ZooKeeper'],
  ['etcd', 'etcd'],
])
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
  return withFootnote(linesOf([head, ...new Map([...rows, ...added].map(row => [row[0], row])).values()]))
}

const CONTENTS = {
  figures: (figures: readonly Figure[]) => table(figures),
  summary: summaryTable,
  network: networkTable,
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
  return withFootnote(linesOf(cellsOf(rowsOf(figures), cell, ratios)))
}

function summaryTable(figures: readonly Figure[]): string[] {
  return table(
    rowsOf(figures).flatMap(({ own, peers }) => (own ? [{ ...own, who: 'vivarium' }, ...peers] : [])),
    IN_WORDS,
  )
}

function networkTable(figures: readonly Figure[]): string[] {
  const shownFigures = figures.filter(({ who }) => NETWORK_HEADS.has(who))
  const rows = rowsOf(shownFigures).map(({ figures: all, peers }) => {
    const own = all.filter(figure => !peers.includes(figure))
    const isAhead = (peer: Figure) =>
      own.some(each => (peer.better === 'higher' ? shown(peer) > shown(each) : shown(peer) < shown(each)))
    const cells = [...NETWORK_HEADS.keys()].map(name => {
      const figure = all.find(({ who }) => who === name)
      if (figure === undefined) return '–'
      return peers.includes(figure) && isAhead(figure) ? `**${figureText(figure)}**` : figureText(figure)
    })
    return [`${all[0]!.what} (${all[0]!.unit})`, ...cells]
  })
  return withFootnote(linesOf([['', ...NETWORK_HEADS.values()], ...rows]))
}

function withFootnote(lines: string[]): string[] {
  return lines.some(line => line.includes('†')) ? [...lines, '', UNSETTLED] : lines
}

function linesOf([head, ...rows]: readonly (readonly string[])[]): string[] {
  return [head!, head!.map(() => '---'), ...rows].map(cells => `| ${cells.join(' | ')} |`.replace('|  |', '| |'))
}
