// Tests a storage of one's own with the checks that those of vivarium pass.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { storageChecks } from 'vivarium/testing/compliance'
import { FileStorage } from './file-storage.ts'

const checks = storageChecks({
  create() {
    const directory = mkdtempSync(join(tmpdir(), 'file-storage-'))
    return {
      storage: () => new FileStorage(directory, { ensemble: 'test', peer: 1 }),
      destroy: () => rmSync(directory, { recursive: true }),
    }
  },
})

describe('the storage in a file', () => {
  for (const { name, run } of checks) it(name, run)
})
