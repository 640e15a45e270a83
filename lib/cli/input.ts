/** Reads a command's input from a file, a pipe or standard input. */
import { createReadStream, readFileSync } from 'node:fs'
import { addAbortSignal, type Readable } from 'node:stream'
import { ZooKeeperError } from '../model/errors.ts'
import { EncodingError, secretTextOf, textOf } from '../platform/text-file.ts'
import type { Call } from './command.ts'

/** Bounds the memory for an endless input. Far above the 1 MB that a server accepts by default. */
const INPUT_BYTES_MAX = 64 * 1024 * 1024

/** The bytes of a file, or of standard input for `-`. Rejects with FOLDER_UNREADABLE, DATA_TOO_LARGE. */
export async function readInput(call: Omit<Call, 'flags'>, file: string): Promise<Buffer> {
  if (file !== '-') return readAll(addAbortSignal(call.signal, createReadStream(file)), file)
  if (isTerminal(call.stdin)) call.out.diagnostic({ kind: 'reading' }, 'reading standard input; Ctrl-D ends it')
  return readAll(addAbortSignal(call.signal, call.stdin), 'standard input')
}

export async function readAll(stream: Readable, name: string): Promise<Buffer> {
  const chunks: Buffer[] = []
  let length = 0
  try {
    for await (const chunk of stream) {
      length += chunk.length
      if (length > INPUT_BYTES_MAX) break
      chunks.push(chunk)
    }
  } catch (error) {
    throw unreadable(name, error)
  }
  if (length <= INPUT_BYTES_MAX) return Buffer.concat(chunks)
  throw new ZooKeeperError('DATA_TOO_LARGE', `${name} has more than ${INPUT_BYTES_MAX} bytes`)
}

/** The lines of a file, or of standard input for `-`. Rejects like `readInput`, and with FILE_INVALID. */
export async function readLines(call: Omit<Call, 'flags'>, file: string): Promise<string[]> {
  const bytes = await readInput(call, file)
  try {
    return linesOf(textOf(bytes))
  } catch (error) {
    throw undecodable(file === '-' ? 'standard input' : file, error)
  }
}

/** Turns an EncodingError into FILE_INVALID, and returns any other error as it is. */
export function undecodable(name: string, error: unknown): unknown {
  if (!(error instanceof EncodingError)) return error
  return new ZooKeeperError('FILE_INVALID', `${name}${error.line ? `, line ${error.line}` : ''}: ${error.message}`)
}

export function secretIn(file: string): string {
  return secretTextOf(contentOf(file))
}

export function contentOf(file: string): Buffer {
  try {
    return readFileSync(file)
  } catch (error) {
    throw unreadable(file, error)
  }
}

export function isTerminal(stream: object): boolean {
  return 'isTTY' in stream && stream.isTTY === true
}

/** Strips the line endings. A lone CR is one only in a text that ends with it, and has no LF. */
export function linesOf(text: string): string[] {
  return text.split(text.endsWith('\r') && !text.includes('\n') ? '\r' : /\r?\n/)
}

export function unreadable(name: string, cause: unknown): ZooKeeperError {
  return new ZooKeeperError('FOLDER_UNREADABLE', `${name} cannot be read: ${(cause as Error).message}`, { cause })
}
