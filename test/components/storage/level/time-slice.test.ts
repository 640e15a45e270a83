import { expect } from 'chai'
import { SnapshotChunkWriter } from '../../../../lib/model/codec/snapshot-chunk.ts'
import { encodeZnode } from '../../../../lib/model/codec/tree-codec.ts'
import { ZERO, zxid } from '../../../../lib/model/zxid.ts'
import { TimeSlice } from '../../../../lib/storage/level/leveldb/time-slice.ts'
import { changes, proposals, znode } from '../../../../lib/testing/compliance/storage-values.ts'
import { DataDir } from '../../../support/peers/data-dir.ts'

describe('a slice of time', () => {
  it('is over after 4 ms by the clock, and restarts after yielding', async () => {
    let time = 100
    const slice = new TimeSlice(() => time)
    const worked = () => Array.from({ length: 16 }, () => slice.isOver(10)).includes(true)
    expect(worked()).to.equal(false)
    time += 3.9
    expect(worked()).to.equal(false)
    time += 0.1
    expect(worked()).to.equal(true)
    let turns = 0
    setImmediate(() => turns++)
    await slice.next()
    expect(turns).to.equal(1)
    expect(worked()).to.equal(false)
  })

  it('reads the clock at each large entry', () => {
    let looks = 0
    const slice = new TimeSlice(() => looks++)
    expect(looks).to.equal(1)
    slice.isOver(100_000)
    expect(looks).to.equal(2)
  })

  describe('ends', () => {
    let data: DataDir
    beforeEach(async () => {
      data = await DataDir.make()
    })
    afterEach(() => data.destroy())

    /**
     * Counts the turns that `work` yields. While it waits for the disk, the event loop has turns anyway, which do not
     * count.
     */
    async function turnsDuring(work: () => Promise<unknown>): Promise<number> {
      const { next } = TimeSlice.prototype
      let turns = 0
      TimeSlice.prototype.next = function (this: TimeSlice) {
        turns++
        return next.call(this)
      }
      try {
        await work()
      } finally {
        TimeSlice.prototype.next = next
      }
      return turns
    }

    // Too few znodes to end a slice by their number.
    const few = changes(
      zxid(1, 1),
      Array.from({ length: 480 }, (_, n) => [`/n${n}`, znode(n)] as const),
    )

    it('within a checkpoint when the machine is slow, without one write more', async () => {
      const slow = data.store({ now: ticking(1) })
      await slow.open()
      await slow.append(proposals(ZERO, 1, 1))
      // The clock is read every 16 entries. At every fourth reading, 4 of its milliseconds have passed.
      expect(await turnsDuring(() => slow.checkpoint(few))).to.be.at.least(480 / 16 / 5)
      const { chunks, close } = await slow.readSnapshot()
      const received = []
      for await (const chunk of chunks) received.push(chunk)
      await close()
      expect(received).to.have.length(1)
      await slow.close()
    })

    it('between the chunks of a snapshot, whose reader takes time too', async () => {
      const slow = data.store({ now: ticking(100) })
      await slow.open()
      await slow.append(proposals(ZERO, 1, 1))
      const large = { ...znode(1), data: new Uint8Array(200_000) }
      const nodes = ['/a', '/b', '/c'].map(path => [path, large] as const)
      await slow.checkpoint(changes(zxid(1, 1), nodes))
      const { chunks, close } = await slow.readSnapshot()
      const turns = await turnsDuring(async () => {
        for await (const _ of chunks);
      })
      await close()
      expect(turns).to.equal(3)
    })

    it('across received chunks, each of which is too short to end one', async () => {
      const slow = data.store({ now: ticking(100) })
      await slow.open()
      const installer = await slow.installSnapshot(changes(zxid(1, 1), []))
      const writer = new SnapshotChunkWriter()
      const turns = await turnsDuring(async () => {
        for (let n = 100; n < 132; n++) {
          writer.add('node', `/n${n}`, encodeZnode(znode(n)))
          await installer.write(writer.end()!)
        }
      })
      await installer.abort()
      expect(turns).to.equal(2)
    })

    it('within loading and receiving', async () => {
      const storage = data.store({ now: ticking(0) })
      await storage.open()
      await storage.append(proposals(ZERO, 1, 1))
      await storage.checkpoint(few)
      const { chunks, close, ...header } = await storage.readSnapshot()
      const received: Uint8Array[] = []
      for await (const chunk of chunks) received.push(chunk)
      await close()
      await storage.close()
      const slow = data.store({ now: ticking(100) })
      const looks = 480 / 16
      expect(await turnsDuring(() => slow.open())).to.be.at.least(looks)
      const installer = await slow.installSnapshot({ ...header, zxid: zxid(1, 2) })
      expect(await turnsDuring(() => installer.write(received[0]!))).to.be.at.least(looks)
      await installer.finish()
      await slow.close()
      // This time the znodes come from a pack.
      const again = data.store({ now: ticking(100) })
      expect(await turnsDuring(() => again.open())).to.be.at.least(looks)
    })
  })
})

/** A clock that advances by `step` milliseconds whenever it is read. */
function ticking(step: number): () => number {
  let time = 0
  return () => {
    time += step
    return time
  }
}
