/** Behaviour of this package's stores beyond the checks that every storage must pass. */
import { join } from 'node:path'
import { expect } from 'chai'
import type { PeerId, Storage } from '../../../lib/index.ts'
import { ZERO, zxid } from '../../../lib/model/zxid.ts'
import { LevelStorage } from '../../../lib/storage/level/level-storage.ts'
import { MemoryStorage } from '../../../lib/storage/memory/memory-storage.ts'
import { changes, codeOf, proposal, proposals } from '../../../lib/testing/compliance/storage-values.ts'
import { testFolder } from '../../support/temporary-folders.ts'

const identity = { ensemble: 'test', peer: 1 as PeerId }
const stores: Readonly<Record<string, (dataDir: string) => Storage>> = {
  MemoryStorage: () => new MemoryStorage(identity),
  LevelStorage: dataDir => new LevelStorage({ ...identity, dataDir }),
}

for (const [name, make] of Object.entries(stores)) {
  describe(name, () => {
    let directory: string
    let storage: Storage
    beforeEach(async () => {
      directory = testFolder()
      storage = make(join(directory, 'data'))
      await storage.open()
    })
    afterEach(async () => {
      await storage.close()
    })
    const batches = async () => {
      const sizes: number[] = []
      for await (const batch of storage.readHistory(ZERO)) sizes.push(batch.length)
      return sizes
    }

    it('reads history in batches that are as large as they may be', async () => {
      await storage.append(proposals(ZERO, 1, 1500))
      expect(await batches()).to.deep.equal([1000, 500])
      await storage.truncate(ZERO)
      await storage.append(proposals(ZERO, 1, 8, 100_000))
      await storage.append(proposals(zxid(1, 8), 1, 2, 700_000))
      expect(await batches()).to.deep.equal([2, 2, 2, 2, 1, 1])
    })

    it('continues with the new entries after a truncation in the group that a reader is in', async () => {
      await storage.append(proposals(ZERO, 1, 1500))
      const reader = storage.readHistory(ZERO)[Symbol.asyncIterator]()
      expect((await reader.next()).value).to.have.length(1000)
      await storage.truncate(zxid(1, 1200))
      await storage.append(proposals(zxid(1, 1200), 2, 10))
      const { value } = await reader.next()
      expect(value).to.have.length(210)
      expect(value.at(-1).zxid).to.deep.equal(zxid(2, 10))
      expect((await reader.next()).done).to.equal(true)
    })

    it('counts the log by the bytes of its records', async () => {
      await storage.append(proposals(ZERO, 1, 10, 1000))
      expect(storage.logBytesSinceCheckpoint()).to.be.within(10_000, 13_000)
    })

    it('treats invalid arguments as a bug of the caller', async () => {
      await storage.append(proposals(ZERO, 1, 3))
      await storage.saveEpochs({ accepted: 3, current: 2 })
      const wrong = [
        storage.append([proposal(zxid(1, 5), zxid(1, 4))]),
        storage.saveEpochs({ accepted: 2, current: 2 }),
        storage.checkpoint(changes(zxid(1, 4), [])),
      ]
      expect(await Promise.all(wrong.map(codeOf))).to.deep.equal(Array(3).fill('InvariantViolation'))
    })
  })
}
