/** Reads the tables of a documentation page, so that tests can compare them with the code. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '../support/built.ts'

/** The cells of every row below a heading, up to the next heading of the same or a higher level. No header rows. */
export function rowsUnder(page: string, heading: string): string[][] {
  const lines = readFileSync(join(root, page), 'utf8').split('\n')
  const at = lines.indexOf(heading)
  if (at < 0) throw new Error(`${page} has no heading "${heading}"`)
  const level = levelOf(heading)!
  const length = lines.slice(at + 1).findIndex(line => (levelOf(line) ?? level + 1) <= level)
  return rowsIn(lines.slice(at + 1, length < 0 ? undefined : at + 1 + length))
}

/** The cells of every row among these lines. No header rows. */
export function rowsIn(lines: readonly string[]): string[][] {
  return lines
    .filter((line, index) => line.startsWith('|') && !isRule(line) && !isRule(lines[index + 1] ?? ''))
    .map(cellsOf)
}

/** Parses `1,048,575 bytes`, `16 MiB` and `−1`. Undefined if the text is not a number. */
export function numberIn(text: string): number | undefined {
  const [digits, unit] = text.split(' ')
  const value = Number(digits!.replaceAll(',', '').replace('−', '-') || Number.NaN)
  if (Number.isNaN(value) || unit === 'years') return undefined
  return value * ({ KiB: 1024, MiB: 1024 ** 2, GiB: 1024 ** 3 }[unit ?? ''] ?? 1)
}

function levelOf(line: string): number | undefined {
  return /^(#+) /.exec(line)?.[1]?.length
}

function isRule(line: string): boolean {
  return line.startsWith('| ---')
}

function cellsOf(row: string): string[] {
  return row
    .split(/(?<!\\)\|/)
    .slice(1, -1)
    .map(cell => cell.trim())
}
