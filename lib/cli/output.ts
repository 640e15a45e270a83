/**
 * A command's output: results on standard output, everything else on standard error.
 * - Control characters and Unicode's direction controls are escaped, so a name cannot control a terminal, forge a
 *   line or reorder one. Only `text` keeps line feeds and tabs, and only `bytes` writes raw data.
 * - In a pipe or file, `names` keeps direction controls, so that a script can pass a name to the next command.
 * - With `--json` every line on either stream is JSON.
 * - When the reader has closed the pipe, output is dropped. A command that only prints ends at its next `drained()`.
 */
import type { Writable } from 'node:stream'
import { formatId } from '../model/ids.ts'
import { stringifyWith } from '../model/json-form.ts'

export type OutStream = Writable & { readonly isTTY?: boolean }

/** One line, or several. */
type Lines = string | readonly string[]

/** Standard output cannot be written. */
export class OutputFailed extends Error {
  /** The reader has closed its end, as `head` does. */
  readonly readerLeft: boolean

  constructor(cause: NodeJS.ErrnoException) {
    super(`standard output cannot be written: ${cause.message}`, { cause })
    this.readerLeft = cause.code === 'EPIPE' || cause.code === 'ECONNRESET'
  }
}

export class Output {
  readonly stdout: OutStream
  readonly stderr: OutStream
  readonly isJson: boolean
  #written: Promise<void> = Promise.resolve()
  #failure: OutputFailed | undefined

  constructor({ stdout, stderr }: Pick<Output, 'stdout' | 'stderr'>, isJson: boolean) {
    this.stdout = stdout
    this.stderr = stderr
    this.isJson = isJson
  }

  /** A result: `record` as a line of JSON with `--json`, and otherwise the lines of `text`. */
  result(record: unknown, text: Lines = []): void {
    if (this.isJson) this.line(jsonOf(record))
    else if (typeof text === 'string' || text.length > 0) this.bytes(printed(text))
  }

  /** Like `result`, for lines with names or paths that a script may read. */
  names(record: unknown, text: Lines = []): void {
    if (this.isJson || this.stdout.isTTY) return this.result(record, text)
    const lines = [text].flat().map(line => `${line.replace(/\p{Cc}/gu, escaped)}\n`)
    if (lines.length > 0) this.bytes(lines.join(''))
  }

  /** Like `result`, on standard error. */
  diagnostic(record: { readonly kind: string; readonly [field: string]: unknown }, text: Lines): void {
    this.stderr.write(printed(this.isJson ? jsonOf(record) : text))
  }

  notes(messages: readonly string[]): void {
    for (const message of messages) this.diagnostic({ kind: 'note', message }, message)
  }

  warn(message: string): void {
    this.diagnostic({ kind: 'warning', message }, message)
  }

  line(text: string): void {
    this.bytes(printed(text))
  }

  /** A text of several lines, such as a help or a value. */
  text(text: string): void {
    this.bytes(`${text.replace(/[^\P{Cc}\n\t]|\p{Bidi_Control}/gu, escaped)}\n`)
  }

  bytes(data: Uint8Array | string): void {
    if (this.#failure !== undefined) return
    this.#written = new Promise(resolve => {
      this.stdout.write(data, error => {
        if (error) this.#failure ??= new OutputFailed(error)
        resolve()
      })
    })
  }

  /** Waits until everything is written. Rejects with OutputFailed. */
  async drained(): Promise<void> {
    await this.#written
    if (this.#failure !== undefined) throw this.#failure
  }
}

/** Rows with their columns aligned. */
export function aligned(cells: readonly (readonly string[])[]): string[] {
  const rows = cells.map(row => row.map(visible))
  const widths = (rows[0] ?? []).map((_, column) => Math.max(...rows.map(row => row[column]?.length ?? 0)))
  const padded = (cell: string, column: number): string => cell.padEnd(widths[column] ?? 0)
  return rows.map(row => row.map(padded).join('  ').trimEnd())
}

/** Writes 64-bit numbers as strings, since most JSON parsers would round them. */
function jsonOf(record: unknown): string {
  return stringifyWith(record, value => (typeof value === 'bigint' ? formatId(value) : value))
}

function printed(text: Lines): string {
  return `${[text].flat().map(visible).join('\n')}\n`
}

export function visible(line: string): string {
  return line.replace(/[\p{Cc}\p{Bidi_Control}]/gu, escaped)
}

/** The escape is also valid in a JSON string. */
function escaped(control: string): string {
  return `\\u${control.charCodeAt(0).toString(16).padStart(4, '0')}`
}
