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

  /** Adds a hint if the line has a no-break space. Text copied from web pages may, and editors do not show it. */
  inText(text: string): FileFault {
    const line = this.line === undefined ? '' : (text.split('\n')[this.line - 1] ?? '')
    if (!line.includes('\u00a0')) return this
    return new FileFault(`${this.#cause} (the line has a no-break space, U+00A0)`, this.line, this.column)
  }
}

/** The error at the character `offset` of a text. Line ends are LF, CRLF or CR. */
export function faultAt(text: string, offset: number, cause: string): FileFault {
  const lines = text.slice(0, offset).split(/\r\n?|\n/)
  return new FileFault(cause, lines.length, lines.at(-1)!.length + 1)
}
