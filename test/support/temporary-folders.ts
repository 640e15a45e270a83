/**
 * Temporary folders that remove themselves. Each function takes the beginning of the folder's name, which is below the
 * system's folder for temporary files unless it is absolute, and returns a path without symbolic links.
 */
import { mkdtempSync, realpathSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { resolve } from 'node:path'

const folders = new Set<string>()
const testFolders: string[] = []

// A listener that kills a process which writes to a folder must come first: `process.prependOnceListener`.
process.once('exit', () => {
  for (const folder of folders) removeFolder(folder)
})

/** A new folder that lasts until this process exits: for a program without mocha, or what several test files share. */
export function temporaryFolder(prefix = 'vivarium-'): string {
  const folder = realpathSync(mkdtempSync(resolve(tmpdir(), prefix)))
  folders.add(folder)
  return folder
}

/** A new folder that lasts until the last hook of this test file has run. */
export function testFolder(prefix?: string): string {
  const folder = temporaryFolder(prefix)
  testFolders.push(folder)
  return folder
}

/** Removes a folder before its time. It retries, because Windows locks a killed process's files for a moment. */
export function removeFolder(folder: string): void {
  rmSync(folder, { recursive: true, force: true, maxRetries: 10 })
  folders.delete(folder)
}

/** The folder outlasts this process, as the evidence of a failure. */
export function keepFolder(folder: string): void {
  folders.delete(folder)
}

/** Mocha calls it after each test file. */
export function removeTestFolders(): void {
  for (const folder of testFolders.splice(0)) if (folders.has(folder)) removeFolder(folder)
}
