/**
 * The history of `vivarium shell`, kept in a file that only its owner can read.
 * - Lines with credentials, and lines that begin with a space, are not written.
 * - Each line is appended at once, so several shells share the file.
 */
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { linesOf } from '../input.ts'

export const HISTORY_LINES = 1000
const PRIVATE = /^\s|^$|addauth|\bdigest\b|\bauth:[^:]|--(?:auth|sasl|tls-passphrase)\b/i

export class ShellHistory {
  /** Empty: no history is kept. */
  #file: string
  readonly #warn: (message: string) => void

  constructor({ VIVARIUM_HISTORY }: NodeJS.ProcessEnv, warn: (message: string) => void) {
    this.#file = VIVARIUM_HISTORY ?? join(homedir(), '.vivarium_history')
    this.#warn = warn
  }

  /** The latest line first. */
  load(): string[] {
    let kept: string[] = []
    this.#withFile(file => {
      const all = existsSync(file) ? linesOf(readFileSync(file, 'utf8')).filter(line => line !== '') : []
      kept = all.slice(-HISTORY_LINES)
      if (all.length > 2 * HISTORY_LINES) writeFileSync(file, `${kept.join('\n')}\n`)
    })
    return kept.reverse()
  }

  add(line: string): void {
    if (!PRIVATE.test(line)) this.#withFile(file => appendFileSync(file, `${line}\n`, { mode: 0o600 }))
  }

  #withFile(use: (file: string) => void): void {
    try {
      if (this.#file !== '') use(this.#file)
    } catch (error) {
      this.#file = ''
      this.#warn(`this shell keeps no history: ${(error as Error).message}`)
    }
  }
}
