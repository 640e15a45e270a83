/** Characters that editors show as a space or not at all, and that no format takes for one. For a character class. */
export const ODD_SPACES = '\\u00a0\\u2000-\\u200b\\u202f\\u205f\\u2060\\u3000\\ufeff'

/** Why the text of a file cannot be used, and where. */
export class FileFault extends Error {
  override readonly name = 'FileFault'
  /** Counted from 1, as editors do. Undefined if the error has no position. */
  readonly line: number | undefined
  readonly column: number | undefined
  readonly #cause: string

  /** @example new FileFault('expected a value', 2, 9).message // 'line 2, column 9: expected a value' */
  constructor(cause: string, line?: number, column?: number) {
    const position = line === undefined ? '' : `line ${line}${column === undefined ? '' : `, column ${column}`}: `
    super(`${position}${cause}`)
    this.line = line
    this.column = column
    this.#cause = cause
  }

  /** Also true for an error of the installed package, from which a bundle may load a parser. */
  static override [Symbol.hasInstance](error: unknown): boolean {
    return error instanceof Error && error.name === 'FileFault'
  }

  /** Adds a hint if the line has one of `ODD_SPACES`. Text copied from web pages often does. */
  inText(text: string): FileFault {
    const line = this.line === undefined ? '' : (text.split('\n')[this.line - 1] ?? '')
    const code = new RegExp(`[${ODD_SPACES}]`).exec(line)?.[0].charCodeAt(0)
    if (code === undefined) return this
    const name =
      code === 0xa0 ? 'a no-break space, U+00A0' : `an invisible character, U+${code.toString(16).toUpperCase()}`
    return new FileFault(`${this.#cause} (the line has ${name})`, this.line, this.column)
  }
}

/** The error at the character `offset` of a text. Line ends are LF, CRLF or CR. */
export function faultAt(text: string, offset: number, cause: string): FileFault {
  const lines = text.slice(0, offset).split(/\r\n?|\n/)
  return new FileFault(cause, lines.length, lines.at(-1)!.length + 1)
}

/** Gets what a parser accepts although a part of it is lost, with the offset in the text. */
export type Warn = (cause: string, offset: number) => void

const SHOWN_MAX = 40

/** A part of a file, short enough for a message. */
export function shown(text: string): string {
  return text.length > SHOWN_MAX ? `${text.slice(0, SHOWN_MAX)}…` : text
}
