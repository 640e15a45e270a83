import { rm, statfs } from 'node:fs/promises'
import { expect } from 'chai'
import type { PeerId } from '../../../../lib/index.ts'
import { LevelStorage } from '../../../../lib/storage/level/level-storage.ts'
import { storageChecks } from '../../../../lib/testing/compliance/index.ts'
import { runChecks } from '../../../support/run-checks.ts'
import { testFolder } from '../../../support/temporary-folders.ts'

runChecks(
  'LevelStorage as a storage',
  storageChecks({
    async create(retention) {
      const dataDir = testFolder()
      return {
        storage: () => new LevelStorage({ dataDir, ensemble: 'test', peer: 1 as PeerId, ...retention }),
        destroy: () => rm(dataDir, { recursive: true, force: true }),
      }
    },
    limitsHistory: true,
  }),
)

describe('LevelStorage', () => {
  it('reports the free and the used space of its disk', async () => {
    const dataDir = testFolder()
    const store = new LevelStorage({ dataDir, ensemble: 'test', peer: 1 as PeerId })
    try {
      await store.open()
      const { bavail, bsize, blocks } = await statfs(dataDir)
      const free = await store.freeBytes()
      expect(free).to.be.within(0.5 * bavail * bsize, blocks * bsize)
      const { tree, log } = await store.sizes()
      expect([tree > 0, log > 0, tree + log < 1024 * 1024]).to.deep.equal([true, true, true])
    } finally {
      await store.close()
    }
  })
})
