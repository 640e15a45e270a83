import { expect } from 'chai'
import { zxid } from '../../../lib/model/zxid.ts'
import { decodeIndex, encodeIndex, type Index, indexFits } from '../../../lib/store/backup-index.ts'
import { noise } from './stores.ts'

const KIB = 1024

describe('the index of the backups', () => {
  const empty: Index = { nextId: 1, garbage: [] }
  const indexWith = (data: string, bootstrapId = 'first'): Index => {
    const layer = { zxid: zxid(1, 1), time: 0, bytes: 0 }
    const base = { ...layer, id: 1, parts: 1, sha256: '', secretsId: '', bootstrapId }
    return { nextId: 2, garbage: [], latest: { ...base, inline: { ...layer, data } } }
  }
  /** Its JSON has this length. */
  const indexOf = (length: number) => {
    const missing = length - JSON.stringify(indexWith('')).length
    return indexWith(noise(missing).toString('base64').slice(0, missing))
  }

  it('is read back whole at sizes around each change of the window, and beyond a block', () => {
    const lengths = [0.5, 1, 2, 4, 8, 16, 32, 128].flatMap(kib => [-1, 0, 1].map(more => kib * KIB + more))
    for (const index of [empty, ...lengths.map(indexOf)]) expect(decodeIndex(encodeIndex(index))).to.deep.equal(index)
  })

  // Each character takes three bytes, so even after compression there are more bytes than characters.
  const wide = String.fromCharCode(...Array.from({ length: 2000 }, (_, n) => 0x800 + (noise(2, n).readUInt16BE() >> 1)))
  for (const [name, index] of Object.entries({
    'no backup': empty,
    'changes of noise': indexOf(4 * KIB),
    'changes that compress well': indexWith('A'.repeat(64 * KIB)),
    'text outside ASCII': indexWith('', wide),
  }))
    it(`fits exactly the limits that hold its bytes, with ${name}`, () => {
      const [bytes, length] = [encodeIndex(index).length, JSON.stringify(index).length]
      // From four times the length of the JSON, the answer needs no compression.
      for (const limit of [0, bytes - 1, bytes, length, 2 * length, 4 * length - 1, 4 * length, 8 * length])
        expect(indexFits(index, limit), `${bytes} bytes in ${limit}`).to.equal(bytes <= limit)
    })
})
