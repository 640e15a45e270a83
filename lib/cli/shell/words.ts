/** Splits a line into words with the quotes, backslashes and comments of sh. Nothing is expanded. */
import { refuse } from '../command.js'

interface Scanned {
  /** The complete words. */
  readonly words: readonly string[]
  /** The word at the very end of the line, and where it begins. */
  readonly last: string | undefined
  readonly lastAt: number
  /** The quote that is still open. */
  readonly quote: string | undefined
}

/** @example wordsOf(`set /a 'b c' # why`) // ['set', '/a', 'b c'] */
export function wordsOf(line: string): readonly string[] {
  const { words, last, quote } = scan(line)
  if (quote !== undefined) refuse(`the quote ${quote} is not closed`)
  return last === undefined ? words : [...words, last]
}

export function scan(line: string): Scanned {
  const words: string[] = []
  let last: string | undefined
  let lastAt = 0
  let quote: string | undefined
  for (let at = 0; at < line.length; at++) {
    const letter = line[at]!
    if (letter === '#' && last === undefined) break
    if (quote === undefined && ' \t\n'.includes(letter)) {
      if (last !== undefined) words.push(last)
      last = undefined
      lastAt = at + 1
      continue
    }
    last ??= ''
    if (letter === quote) quote = undefined
    else if (quote === undefined && `'"`.includes(letter)) quote = letter
    else last += letter === '\\' && canBeEscaped(line[at + 1], quote) ? line[++at] : letter
  }
  return { words, last, lastAt, quote }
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
