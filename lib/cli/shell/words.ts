/**
 * Splits a line into words with the quotes, backslashes and comments of sh. Nothing is expanded.
 * A JSON object or array is one word, and stays as it is.
 */

import { attempt } from '../../start/files.ts'
import { refuse } from '../command.ts'

interface Scanned {
  /** The complete words. */
  readonly words: readonly string[]
  /** The word at the very end of the line, and where it begins. */
  readonly last: string | undefined
  readonly lastAt: number
  /** The quote that is still open. */
  readonly quote: string | undefined
  /** What the rules of sh have removed, although it looks like part of a value. */
  readonly removed: ReadonlySet<string>
}

/**
 * Refuses a write from which the rules of sh would remove what looks like part of its value.
 * @example wordsOf(`set /a 'b c' # why`) // ['set', '/a', 'b c']
 */
export function wordsOf(line: string): readonly string[] {
  const { words, last, quote, removed } = scan(line)
  if (quote !== undefined) refuse(`the quote ${quote} is not closed`)
  for (const what of ['create', 'set', 'settings'].includes(words[0] ?? '') ? removed : [])
    refuse(
      `${what} would be removed, as in sh. Single quotes around a value keep all of it, and a comment begins with "# "`,
    )
  return last === undefined ? words : [...words, last]
}

export function scan(line: string): Scanned {
  const words: string[] = []
  let last: string | undefined
  let lastAt = 0
  let quote: string | undefined
  const removed = new Set<string>()
  let bracketsEnd = 0
  for (let at = 0; at < line.length; at++) {
    const letter = line[at]!
    if (letter === '#' && last === undefined) {
      if (words.length > 0 && /\w/.test(line.charAt(at + 1))) removed.add('the text from # on')
      break
    }
    if (last === undefined && at >= bracketsEnd && '{['.includes(letter)) {
      bracketsEnd = endOfBrackets(line, at)
      if (line.charAt(bracketsEnd).trim() === '' && isJson(line.slice(at, bracketsEnd))) {
        last = line.slice(at, bracketsEnd)
        at = bracketsEnd - 1
        continue
      }
    }
    if (quote === undefined && ' \t\n'.includes(letter)) {
      if (last !== undefined) words.push(last)
      last = undefined
      lastAt = at + 1
      continue
    }
    last ??= ''
    if (letter === quote) quote = undefined
    else if (quote === undefined && `'"`.includes(letter)) {
      quote = letter
      // Quotes within a flag, a path, or a word that began with a quote are meant as in sh.
      if (!`-/'"`.includes(line[lastAt]!)) removed.add('quotes inside a word')
    } else if (letter === '\\' && canBeEscaped(line[at + 1], quote)) {
      last += line[++at]
      if (/[\w.]/.test(line[at]!)) removed.add('backslashes')
    } else last += letter
  }
  return { words, last, lastAt, quote, removed }
}

/** The position after the bracket that closes the one at `start`, or the end of the line. */
function endOfBrackets(line: string, start: number): number {
  let depth = 0
  let isInString = false
  for (let at = start; at < line.length; at++) {
    const letter = line[at]!
    if (letter === '\\') at++
    else if (letter === '"') isInString = !isInString
    else if (!isInString && '{['.includes(letter)) depth++
    else if (!isInString && '}]'.includes(letter) && --depth === 0) return at + 1
  }
  return line.length
}

function isJson(text: string): boolean {
  return attempt(() => JSON.parse(text)) !== undefined
}

/** Escapes `text` for insertion inside the open `quote`, or outside any quote. */
export function typedAs(text: string, quote: string | undefined): string {
  if (quote === undefined) return text.replace(/[^\p{L}\p{N}_/.,:@%+=-]/gu, '\\$&')
  // Close the quote around each such character: bash expands ! even between double quotes.
  return text.replace(quote === "'" ? /'/g : /["$`\\!]/g, letter => `${quote}\\${letter}${quote}`)
}

function canBeEscaped(letter: string | undefined, quote: string | undefined): boolean {
  return letter !== undefined && (quote === undefined || (quote === '"' && '"$`\\'.includes(letter)))
}
