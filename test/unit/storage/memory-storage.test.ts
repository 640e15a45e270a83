import type { PeerId } from '../../../lib/model/ids.js'
import { MemoryStorage } from '../../../lib/storage/memory/memory-storage.js'
import { storageChecks } from '../../../lib/testing/compliance/index.js'
import { runChecks } from '../../support/run-checks.js'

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
