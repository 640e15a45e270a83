import type { PeerId } from '../../../lib/model/ids.ts'
import { MemoryStorage } from '../../../lib/storage/memory/memory-storage.ts'
import { storageChecks } from '../../../lib/testing/compliance/index.ts'
import { runChecks } from '../../support/run-checks.ts'

runChecks(
  'MemoryStorage as a storage',
  storageChecks({
    create(retention) {
      const storage = new MemoryStorage({ ensemble: 'test', peer: 1 as PeerId, ...retention })
      return { storage: () => storage }
    },
    limitsHistory: true,
  }),
)
