/** Temporary folders for compiled programs, certificates and reports. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

let parent: string | undefined

/** A new folder that lasts as long as this process. */
export function scratchFolder(): string {
  if (parent === undefined) {
    parent = mkdtempSync(join(tmpdir(), 'vivarium-interop-'))
    process.once('exit', () => rmSync(parent!, { recursive: true, force: true, maxRetries: 3 }))
  }
  return mkdtempSync(join(parent, 'folder-'))
}
