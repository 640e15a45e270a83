import { createSecretKey } from 'node:crypto'
import { expect } from 'chai'
import { ZERO, zxid } from '../../../lib/model/zxid.ts'
import { FRAMES_AT, findFrames, hasZerosAtEnd, withoutGap } from '../../../lib/store/journal/frames.ts'
import { JournalWriter } from '../../../lib/store/journal/journal-writer.ts'
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import { signal } from './stores.ts'

const [BYTES, SECTOR] = [24 * 1024, 512]
const KEY = createSecretKey(Buffer.alloc(32, 1))

describe('a journal with a block of zeros', () => {
  it('A11: is damaged or has lost nothing, and an intact one is never damaged, through both halves', async () => {
    const random = new SeededRandom(1, 'journal')
    const journal = Buffer.from(random.bytes(BYTES))
    const write = async ({ bytes, at }: { bytes: Buffer; at: number }) => bytes.copy(journal, at) > 0
    const writer = new JournalWriter({ write, review: async () => true, close: async () => {} }, KEY, {
      id: 1,
      bytes: BYTES,
    })
    let [from, harmless] = [ZERO, 0]
    for (let counter = 1; counter <= 50; counter++) {
      const records = new Uint8Array(random.between(1, 1200) >> 0)
      const frame = { after: writer.last, zxid: zxid(1, counter), time: 0, records, appendix: new Uint8Array() }
      // The backup lags as far as it may, or has all but this frame.
      if (counter % 7 === 0) from = writer.last
      if (!writer.fits(frame)) {
        from = writer.last
        writer.changeHalf()
      }
      await writer.append(frame, { zxid: from, bootstrapId: '' }, signal)
      const read = (bytes: Buffer) => {
        const { frames, reached, newest } = findFrames(bytes, KEY, from)
        const last = withoutGap(frames, from).at(-1)?.zxid ?? from
        const isDamaged = reached.counter > last.counter || hasZerosAtEnd(bytes, BYTES, newest, from)
        return isDamaged ? 'damaged' : last.counter
      }
      expect(read(journal)).to.equal(counter)
      for (let at = FRAMES_AT; at < BYTES; at += SECTOR) {
        const result = read(Buffer.from(journal).fill(0, at, Math.min(BYTES, at + SECTOR * (1 + (counter % 4)))))
        expect(result, `frame ${counter}, zeros at ${at}`).to.be.oneOf(['damaged', counter])
        if (result === counter) harmless += 1
      }
    }
    expect(harmless).to.be.above(1000)
  })
})
