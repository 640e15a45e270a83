import { expect } from 'chai'
import { type GarbageGauge, GarbageLimit } from '../../../lib/platform/memory/garbage-limit.ts'

const MIB = 2 ** 20

/** Copies chunks of which each leaves 1 MiB of garbage. Resolves with the MiB of garbage at each collection. */
async function copy({ freeMiB = 30, heapMiB = 20, chunks = 50, chunkBytes = 256 * 1024, fails = false }) {
  const collected: number[] = []
  let garbage = 0
  const gauge: GarbageGauge = {
    buffers: () => (100 + garbage) * MIB,
    resident: () => ({ used: 200 * MIB, limit: (200 + freeMiB) * MIB }),
    heap: () => ({ used: heapMiB * MIB, kept: 0, limit: 1000 * MIB }),
    async collect() {
      collected.push(garbage)
      if (fails) throw new Error('no inspector')
      garbage = 0
    },
  }
  async function* source(): AsyncGenerator<Uint8Array> {
    for (let count = 0; count < chunks; count++, garbage++) yield chunk
  }
  const chunk = new Uint8Array(chunkBytes)
  expect(await Array.fromAsync(new GarbageLimit(gauge).during(source()))).to.have.length(chunks)
  return collected
}

describe('the limit of garbage during a copy of the tree', () => {
  it('A50: is a third of the free memory, and at least 12 MiB', async () => {
    expect(await copy({ freeMiB: 5 })).to.eql([12, 12, 12, 12])
    expect(await copy({ freeMiB: 60 })).to.eql([20, 20])
    expect(await copy({ freeMiB: 1000 })).to.eql([])
  })

  it('causes no collection for a small copy, or of a large heap', async () => {
    expect([await copy({ chunkBytes: 1000 }), await copy({ heapMiB: 200 })]).to.eql([[], []])
  })

  it('lets the copy go on in a runtime that does not collect', async () => {
    expect(await copy({ fails: true })).to.eql([12])
  })
})
