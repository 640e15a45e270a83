import { expect } from 'chai'
import { Slabs } from '../../../../lib/core/table/slabs.ts'

describe('slabs', () => {
  const SIZE = 200
  const ROWS = 20_000
  const recordOf = (slabs: Slabs, row: number) =>
    slabs.slabOf(row).bytes.subarray(slabs.startOf(row), slabs.startOf(row) + slabs.sizeOf(row))

  it('give memory back when few records stay in each, and move those unchanged', () => {
    const slabs = new Slabs()
    for (let row = 0; row < ROWS; row++) {
      slabs.reserve(row, SIZE)
      recordOf(slabs, row).fill(row % 251)
    }
    expect(slabs.bytes).to.be.within(ROWS * SIZE, 1.15 * ROWS * SIZE)
    for (let row = 0; row < ROWS; row++) if (row % 100 !== 0) slabs.release(row)
    expect(slabs.bytes).to.be.below(0.15 * ROWS * SIZE)
    for (let row = 0; row < ROWS; row += 100) expect(recordOf(slabs, row)).to.deep.equal(Buffer.alloc(SIZE, row % 251))
  })

  it('do not grow while records come and go', () => {
    const slabs = new Slabs()
    for (let n = 0; n < ROWS; n++) {
      slabs.reserve(0, 1 + (n % 3000))
      slabs.release(0)
    }
    expect(slabs.bytes).to.be.below(8000)
  })
})
