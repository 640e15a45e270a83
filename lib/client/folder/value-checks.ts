/** The limits of a value, and the checks of numbers and dates that all formats share. */
import { fidelityOf } from '../../model/exact-number.ts'
import { faultAt, shown, type Warn } from './file-fault.ts'

/** A larger file would not fit into a znode. */
export const FILE_BYTES_MAX = 16 * 1024 * 1024
/** Parsers and `JSON.stringify` are recursive. */
export const DEPTH_MAX = 1000
export const TOO_DEEP = `the value is nested more than ${DEPTH_MAX} levels deep`

/** @example nestingOf({ a: [1] }) // 2 */
export function nestingOf(value: unknown): number {
  const isNested = (part: unknown): part is object =>
    typeof part === 'object' && part !== null && !(part instanceof Date)
  let depth = 0
  for (let level = [value].filter(isNested); level.length > 0; depth++)
    level = level.flatMap(part => Object.values(part).filter(isNested))
  return depth
}

/**
 * Refuses a number that JavaScript would change, and warns of one that it rounds.
 *
 * @param literal in decimal digits
 * @param offset its place in `text`
 */
export function checkNumber(literal: string, text: string, offset: number, warn: Warn | undefined): void {
  const fidelity = fidelityOf(literal)
  if (fidelity === 'exact') return
  if (fidelity === 'changed') throw faultAt(text, offset, 'JavaScript would change this number; write it as a string')
  warn?.('JavaScript rounds this number; a string keeps all digits', offset)
}

/**
 * A date or time as ISO 8601 text, with all digits of its seconds.
 *
 * @param date what a parser has made of `literal`. `Date` turns 30 February into 2 March, and keeps only milliseconds.
 * @param offset the place of `literal` in `text`
 * @throws FileFault if there is no such day or time
 */
export function dateText(date: Date, literal: string, text: string, offset: number): string {
  const [, year = 2000, month = 1, day = 1] = /^(\d+)-(\d+)-(\d+)/.exec(literal)?.map(Number) ?? []
  const [, hour = 0, minute = 0, second = 0] = /(\d\d?):(\d\d?):(\d\d?)/.exec(literal)?.map(Number) ?? []
  const found = new Date(0)
  found.setUTCFullYear(year, month - 1, day)
  if (found.getUTCMonth() !== month - 1 || found.getUTCDate() !== day || hour > 23 || minute > 59 || second > 59)
    throw faultAt(text, offset, `${shown(literal)} is not in the calendar; correct it, or put it in quotes`)
  const finer = /\.\d{3}(\d*[1-9])/.exec(literal)?.[1] ?? ''
  return date.toISOString().replace(/\.\d{3}/, `$&${finer}`)
}
