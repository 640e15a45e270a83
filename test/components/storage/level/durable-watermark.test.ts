import { readFile, writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import * as fc from 'fast-check'
import { ZERO, zxid } from '../../../../lib/model/zxid.ts'
import { FailStop } from '../../../../lib/storage/level/leveldb/fail-stop.ts'
import {
  DurableWatermark,
  decodeSlot,
  decodeWatermark,
  encodeSlot,
} from '../../../../lib/storage/level/log/durable-watermark.ts'
import { changes, codeOf, proposals } from '../../../../lib/testing/compliance/storage-values.ts'
import { DataDir, flipped, watchingWrites } from '../../../support/peers/data-dir.ts'
import { until } from '../../../support/until.ts'

const epochs = { accepted: 0, current: 0 }

describe('durable mark', () => {
  let data: DataDir
  let file: string
  beforeEach(async () => {
    data = await DataDir.make()
    await data.recovered()
    file = data.file('mark')
    await DurableWatermark.create(file, { generation: 1, zxid: ZERO, epochs })
  })
  afterEach(() => data.destroy())

  const read = async () => {
    const mark = await DurableWatermark.open(file, new FailStop())
    const { value } = mark
    await mark.close()
    return value
  }
  async function write(...counters: number[]) {
    const mark = await DurableWatermark.open(file, new FailStop())
    for (const counter of counters) await mark.lower({ zxid: zxid(1, counter) })
    await mark.close()
  }

  it('has the last value written, whether higher or lower', async () => {
    for (const counter of [5, 9, 3]) {
      await write(counter)
      expect(await read()).to.deep.equal({ generation: 1, zxid: zxid(1, counter), epochs })
    }
  })

  it('D5: falls back to the previous slot after a torn write, and is damaged when both are lost', async () => {
    await write(5, 6)
    const content = await readFile(file)
    const counters = new Set<number>()
    for (const slot of [0, 512]) {
      await fc.assert(
        fc.property(fc.integer({ min: 0, max: 8 * 33 - 1 }), async bit => {
          await writeFile(file, flipped(content, slot + (bit >> 3), 1 << (bit & 7)))
          const { zxid: found } = await read()
          counters.add(found.counter)
        }),
        { numRuns: 60 },
      )
    }
    expect([...counters].sort()).to.deep.equal([5, 6])
    const both = flipped(flipped(content, 20), 512 + 20)
    for (const damaged of [both, Buffer.alloc(1024), Buffer.alloc(0), content.subarray(0, 12)]) {
      await writeFile(file, damaged)
      expect(await codeOf(read())).to.equal('DATA_CORRUPT')
    }
  })

  it('follows the log on an idle store too', async () => {
    const storage = data.store()
    await storage.open()
    await storage.append(proposals(ZERO, 1, 7))
    // Reads the file while the store has it open.
    await until('it is on disk', async () => (await read()).zxid.counter === 7)
    expect((await read()).zxid).to.deep.equal(zxid(1, 7))
  })

  it('D11: gets the commit point on an idle store too, in one write for many marks', async () => {
    await data.with(storage => storage.append(proposals(ZERO, 1, 700)))
    const sequence = async () => decodeWatermark(await readFile(file))!.sequence
    const storage = data.store()
    await storage.open()
    // A slow start has writes of its own. The first mark follows them.
    storage.markCommitted(zxid(1, 1))
    await until('the first is on disk', async () => (await read()).committed?.counter === 1)
    const before = await sequence()
    for (let counter = 2; counter <= 600; counter++) storage.markCommitted(zxid(1, counter))
    await until('it is on disk', async () => (await read()).committed?.counter === 600)
    expect(await sequence()).to.equal(before + 1)
  })

  it('D11: has the commit point behind the bytes that earlier releases read, and does without it', async () => {
    const earlier = { generation: 1, zxid: zxid(1, 7), epochs }
    const slot = encodeSlot(2, { ...earlier, committed: zxid(1, 5) })
    expect(slot.subarray(0, 33)).to.deep.equal(encodeSlot(2, earlier))
    expect(decodeSlot(slot, 0)!.mark.committed).to.deep.equal(zxid(1, 5))
    for (let at = 33; at < slot.length; at++) expect(decodeSlot(flipped(slot, at), 0)!.mark).to.deep.equal(earlier)
  })

  it('is up to date after close', async () => {
    await data.with(async storage => {
      await storage.append(proposals(ZERO, 1, 7))
      await storage.saveEpochs({ accepted: 5, current: 4 })
    })
    expect(await read()).to.deep.equal({ generation: 1, zxid: zxid(1, 7), epochs: { accepted: 5, current: 4 } })
  })

  it('is lowered before the log is truncated, so it is never ahead', async () => {
    await data.with(storage => storage.append(proposals(ZERO, 1, 7)))
    expect((await read()).zxid).to.deep.equal(zxid(1, 7))
    const storage = data.store()
    await storage.open()
    let killed: DataDir | undefined
    const after = async () => {
      killed ??= await data.copy()
    }
    await watchingWrites({ after }, () => storage.truncate(zxid(1, 3)))
    expect((await read()).zxid).to.deep.equal(zxid(1, 3))
    expect((await killed!.recovered()).suffix).to.have.length(3)
    await killed!.destroy()
  })

  it('D1: is refused if its newest slot breaks after a truncation: the older one looks like lost entries', async () => {
    await data.with(storage => storage.append(proposals(ZERO, 1, 7)))
    await data.with(storage => storage.truncate(zxid(1, 3)))
    const content = await readFile(file)
    const outcomes: string[] = []
    for (const slot of [0, 512]) {
      await writeFile(file, flipped(content, slot + 20))
      outcomes.push((await data.failure()).code)
    }
    expect(outcomes).to.have.members(['DATA_CORRUPT', 'resolved'])
  })

  it('is of the new generation after a snapshot', async () => {
    await data.with(async storage => {
      await storage.append(proposals(ZERO, 1, 7))
      const installer = await storage.installSnapshot({ zxid: zxid(1, 4), time: 1, digest: { high: 0, low: 0 } })
      await installer.finish()
      expect(await read()).to.deep.include({ generation: 2, zxid: zxid(1, 4) })
      await storage.append(proposals(zxid(1, 4), 2, 1))
      await storage.checkpoint(changes(zxid(2, 1), []))
    })
    expect(await read()).to.deep.include({ generation: 2, zxid: zxid(2, 1) })
  })
})
