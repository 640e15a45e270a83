/** Reads and writes TOML 1.0. Dates and times become strings. */
import { parse, stringify, TomlError } from 'smol-toml'
import { FileFault } from './file-fault.js'

/** @throws FileFault, with line and column of every error in the syntax */
export function parseToml(text: string): unknown {
  try {
    const value = parse(text)
    checkNumbers(value, '')
    return value
  } catch (error) {
    if (!(error instanceof TomlError)) throw error
    // The further lines of the message are a source excerpt.
    const cause = error.message.split('\n', 1)[0]!.replace('Invalid TOML document: ', '')
    throw new FileFault(cause, error.line, error.column)
  }
}

/** @throws FileFault if TOML has no such value */
export function formatToml(value: unknown): string {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw new FileFault('a TOML file is a table, so the znode must hold an object')
  try {
    return `${stringify(value).trim()}\n`
  } catch {
    throw new FileFault('TOML has no null, and this value has one')
  }
}

function checkNumbers(value: unknown, name: string): void {
  if (typeof value === 'number' && !Number.isFinite(value))
    throw new FileFault(`${name} is ${value}, which JSON does not have; write it as a string`)
  if (typeof value !== 'object' || value === null || value instanceof Date) return
  for (const [key, inner] of Object.entries(value)) checkNumbers(inner, name === '' ? key : `${name}.${key}`)
}
