/**
 * A command's output: results on standard output, everything else on standard error.
 * - Control characters are escaped, so text cannot control a terminal. Only `bytes` writes raw data.
 * - With `--json` every line on either stream is JSON.
 * - When the reader has closed the pipe, output is dropped. A command that only prints ends at its next `drained()`.
 */
import type { Writable } from 'node:stream'

export type OutStream = Writable & { readonly isTTY?: boolean }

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
  result(record: unknown, text: string | readonly string[] = []): void {
    if (this.isJson) this.line(jsonOf(record))
    else if (typeof text === 'string') this.line(text)
    else if (text.length > 0) this.line(text.join('\n'))
  }

  /** Like `result`, on standard error. */
  diagnostic(record: { readonly kind: string; readonly [field: string]: unknown }, text: string): void {
    this.stderr.write(`${printable(this.isJson ? jsonOf(record) : text)}\n`)
  }

  warn(message: string): void {
    this.diagnostic({ kind: 'warning', message }, message)
  }

  line(text: string): void {
    this.bytes(`${printable(text)}\n`)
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

/** A zxid or session id as ZooKeeper's tools print it. */
export function hex(number: bigint): string {
  return `0x${BigInt.asUintN(64, number).toString(16)}`
}

/** Rows with their columns aligned. */
export function aligned(rows: readonly (readonly string[])[]): string[] {
  const widths = (rows[0] ?? []).map((_, column) => Math.max(...rows.map(row => row[column]?.length ?? 0)))
  const padded = (cell: string, column: number): string => cell.padEnd(widths[column] ?? 0)
  return rows.map(row => row.map(padded).join('  ').trimEnd())
}

/** Writes 64-bit numbers as strings, since most JSON parsers would round them. */
function jsonOf(record: unknown): string {
  return JSON.stringify(record, (_, value) => (typeof value === 'bigint' ? hex(value) : value))
}

/** Escapes control characters except line feeds and tabs. The escapes are also valid in JSON strings. */
function printable(text: string): string {
  return text.replace(/[^\P{Cc}\n\t]/gu, control => `\\u${control.charCodeAt(0).toString(16).padStart(4, '0')}`)
}
