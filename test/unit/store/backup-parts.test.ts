import { Readable } from 'node:stream'
import { deflateSync, inflateSync } from 'node:zlib'
import { expect } from 'chai'
import { compress, concatenated, concatenatedUpTo, deflated, fromParts } from '../../../lib/store/backup-parts.ts'
import { noise } from './stores.ts'

const KIB = 1024

describe('the compression of a backup', () => {
  /** The window doubles after each of these up to 8 KiB. The largest has 32 KiB, and a block has 128 KiB. */
  const edges = [0.5, 1, 2, 4, 8, 16, 32, 128, 256].map(kib => kib * KIB)
  const sizes = [0, 1, ...edges.flatMap(edge => [edge - 1, edge, edge + 1])]
  const twice = (size: number) => Buffer.alloc(size, noise(Math.max(1, Math.ceil(size / 2))))

  for (const [name, contentOf] of [
    ['noise', noise],
    ['data whose second half repeats the first', twice],
  ] as const)
    it(`gives back ${name}, at sizes around each change of the window and the end of a block`, async () => {
      for (const size of sizes) {
        const content = contentOf(size)
        const read = await concatenated(fromParts(compress([content])))
        expect(read.equals(content), `${size} bytes`).to.equal(true)
      }
    })

  it('has a window that reaches back to the start of a small input', async () => {
    for (const size of sizes.filter(each => each > 1 && each <= 16 * KIB)) {
      const content = noise(size)
      content.copy(content, size - 200, 0, 200)
      expect((await concatenated(compress([content]))).length, `${size} bytes`).to.be.below(size - 50)
    }
  })

  it('takes little memory for a small input, and never more than the defaults of zlib', () => {
    const kibFor = (size: number) => {
      let bytes = 0
      deflated(new Uint8Array(size), (_, { windowBits = 15, memLevel = 8 }) => {
        // The formula in zconf.h.
        bytes = 2 ** (windowBits + 2) + 2 ** (memLevel + 9)
        return Buffer.alloc(0)
      })
      return bytes / KIB
    }
    expect([0, 1, 512, 513, 2 * KIB, 128 * KIB, 2 ** 20].map(kibFor)).to.deep.equal([8, 8, 8, 16, 32, 256, 256])
  })

  it('A50: joins all chunks up to a limit, and none above it', async () => {
    const chunks = () => compress(Readable.from([noise(KIB)]))
    const whole = await concatenated(chunks())
    expect((await concatenatedUpTo(chunks(), 2 * KIB))?.length).to.equal(whole.length)
    expect(await concatenatedUpTo(chunks(), KIB / 2)).to.equal(undefined)
  })

  it("A50: gives a block memory of its own, so that it keeps no piece of Node's pool", () => {
    const block = deflated(new Uint8Array(128 * KIB), deflateSync)
    expect(block.buffer.byteLength).to.equal(block.length)
  })

  it("takes the memory of zlib's output, which would wait for a full garbage collection", () => {
    for (const size of [0, 100, 10 * KIB, Buffer.poolSize / 2, 128 * KIB, 1000 * KIB]) {
      const input = noise(size)
      let output: Buffer | undefined
      const result = deflated(input, (...given) => (output = deflateSync(...given)))
      expect([inflateSync(result).equals(input), output!.buffer.byteLength]).to.deep.equal([true, 0])
    }
  })
})
