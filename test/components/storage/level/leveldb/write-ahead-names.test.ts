import { readdir, rm } from 'node:fs/promises'
import { expect } from 'chai'
import { memoryBytesOf } from '../../../../../lib/storage/level/leveldb/database.ts'
import { Level } from '../../../../../lib/storage/level/leveldb/native-level.ts'
import { WriteAheadNames } from '../../../../../lib/storage/level/leveldb/write-ahead-names.ts'
import { codeOf } from '../../../../../lib/testing/compliance/storage-values.ts'
import { FaultRandom } from '../../../../faults/fault-random.ts'
import { testFolder } from '../../../../support/temporary-folders.ts'

describe('names of write-ahead files', () => {
  let directory: string
  beforeEach(() => {
    directory = testFolder()
  })

  async function newest(): Promise<number> {
    const names = (await readdir(directory)).filter(name => name.endsWith('.log'))
    return Math.max(...names.map(name => Number.parseInt(name, 10)))
  }

  for (const [what, sizes] of [
    ['empty', [0]],
    ['small', [200]],
    ['just small', [850]],
    ['just large', [1100]],
    ['large', [30_000]],
    ['of all sizes', [0, 10, 700, 830, 990, 1010, 5000]],
  ] as const) {
    it(`D3: are durable before the first write to a new file counts, with entries ${what}`, async () => {
      const bufferBytes = 64 * 1024
      const database = new Level<string, Buffer>(directory, { valueEncoding: 'buffer' })
      await database.open({ writeBufferSize: bufferBytes })
      const names = await WriteAheadNames.open(directory, bufferBytes, () => memoryBytesOf(database))
      const random = new FaultRandom(sizes[0], 'sizes')
      const files = new Set<number>()
      for (let n = 0; files.size < 5; n++) {
        const batch = database.batch()
        let room = 0
        for (let at = random.integer(1, 30); at > 0; at--) {
          const [key, value] = [`key ${n} ${at}`, Buffer.alloc(random.pick(sizes))]
          batch.put(key, value)
          room += WriteAheadNames.roomOf(key.length + value.length)
        }
        await names.around(room, () => batch.write())
        files.add(await newest())
        expect(names.newest, `after batch ${n}`).to.equal(Math.max(...files))
      }
      await database.close()
    })
  }

  it('are listed after only a few of many small writes', async () => {
    const bufferBytes = 1024 * 1024
    const database = new Level<string, Buffer>(directory, { valueEncoding: 'buffer' })
    await database.open({ writeBufferSize: bufferBytes })
    let looks = 0
    const names = await WriteAheadNames.open(directory, bufferBytes, () => {
      looks++
      return memoryBytesOf(database)
    })
    let writes = 0
    for (const first = names.newest; names.newest === first; writes++)
      await names.around(WriteAheadNames.roomOf(210), () => database.put(`key ${writes}`, Buffer.alloc(200)))
    await database.close()
    expect(looks).to.be.within(1, writes / 20)
  })

  it('are listed only when the buffer may be full, and a failure to do so is permanent', async () => {
    const names = await WriteAheadNames.open(directory, 1024 * 1024, () => Number.POSITIVE_INFINITY)
    await rm(directory, { recursive: true })
    const write = () => names.around(10_000, () => Promise.resolve())
    for (let n = 0; n < 103; n++) await write()
    expect(await codeOf(write())).to.equal('ENOENT')
    expect(await codeOf(write())).to.equal('ENOENT')
  })
})
