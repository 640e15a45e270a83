/** Looks at files that may be missing or unreadable. */
import { readdirSync, readFileSync, statSync } from 'node:fs'

const BYTES_MAX = 1024 * 1024

/** Undefined if the action throws. */
export function attempt<T>(action: () => T): T | undefined {
  try {
    return action()
  } catch {
    return undefined
  }
}

/** Whether there is a file, or a directory that is not empty. */
export function hasContent(path: string): boolean {
  return attempt(() => !statSync(path).isDirectory() || readdirSync(path).length > 0) ?? false
}

export function namesIn(directory: string): string[] {
  return attempt(() => readdirSync(directory)) ?? []
}

/** Undefined for a large file, and for a pipe, which may block. */
export function smallFile(path: string): Buffer | undefined {
  const found = attempt(() => statSync(path))
  return found?.isFile() && found.size <= BYTES_MAX ? attempt(() => readFileSync(path)) : undefined
}
