/**
 * Fills the marked places of a Markdown page from reports. A place lies between `<!-- KIND: NAMES -->` and
 * `<!-- end -->`. A name is that of a question, or the `id` of a figure.
 * - `figures` is a table, with the peers that are ahead in bold. `cpu` has the CPU time per operation of those figures.
 * - `ahead` lists the rows that a peer leads. `run` names the command, the machine and the programs.
 */
import type { Figure } from '../question.js'
import { type Row, rowsOf } from './comparisons.js'
import type { Report } from './page.js'
import { cellsOf, figureText, UNSETTLED } from './table.js'

const PLACE = /^<!-- (figures|cpu|ahead|run)(?:: (.*))? -->\n[\s\S]*?^<!-- end -->$/gm

/** @param reports of several, the last one that has asked a question counts */
export function filledPage(page: string, reports: readonly Report[]): string {
  const all = reports.reduce<readonly Figure[]>(
    (kept, { figures }) => [...kept.filter(old => !figures.some(({ id }) => id === old.id)), ...figures],
    [],
  )
  return page.replace(PLACE, (place, kind: keyof typeof CONTENTS, names: string | undefined) => {
    const named = names?.split(' ').flatMap(name => all.filter(({ id, question }) => [id, question].includes(name)))
    const lines = CONTENTS[kind](named ?? all, reports)
    return [place.split('\n', 1)[0], '', ...lines, '', '<!-- end -->'].join('\n')
  })
}

const CONTENTS = {
  figures: table,
  cpu: (figures: readonly Figure[]) =>
    table(
      figures.flatMap(({ serverCpuMs: rounds, ...figure }) =>
        rounds === undefined ? [] : { ...figure, rounds, unit: 'ms', better: 'lower' },
      ),
    ),
  ahead: (figures: readonly Figure[]) =>
    rowsOf(figures)
      .filter(({ ahead }) => ahead.length > 0)
      .map(({ own, ahead }) => `- ${ahead.map(({ who }) => who).join(', ')}: ${own!.what}`),
  run: (_: readonly Figure[], reports: readonly Report[]) =>
    reports.flatMap(({ command, at, machine, programs, absent, elections }) => [
      `- One run of \`${command}\` on ${at.slice(0, 10)}`,
      ...[machine, programs.join(', '), ...absent, ...elections].map(line => `- ${line}`),
    ]),
}

function table(figures: readonly Figure[]): string[] {
  if (figures.length === 0) return ['Not measured in this run.']
  const cell = (figure: Figure, { ahead }: Row) =>
    ahead.includes(figure) ? `**${figureText(figure)}**` : figureText(figure)
  const [head, ...rows] = cellsOf(rowsOf(figures), cell)
  const lines = [head!, head!.map(() => '---'), ...rows].map(cells => `| ${cells.join(' | ')} |`.replace('|  |', '| |'))
  return figures.some(({ isSettled }) => isSettled === false) ? [...lines, '', UNSETTLED] : lines
}
