import { expect } from 'chai'
import { addPath, FILTER_BYTES, mayHavePath } from '../../../../lib/model/codec/path-filter.ts'

describe('the filter of paths', () => {
  const filter = new Uint8Array(FILTER_BYTES)
  addPath(filter, '/shop/stock', 0, 11)

  it('has the bits that release 0.3 stores', () => {
    const bits = [...Array(8 * FILTER_BYTES).keys()].filter(bit => filter[bit >>> 3]! & (1 << (bit & 7)))
    expect(bits).to.deep.equal([254, 1683, 3407, 3524, 4590, 4859, 5268, 6378, 7131])
  })

  it('finds a path and its parents, and no other', () => {
    const paths = ['/', '/shop/', '/shop/stock', '/shop', '/shop/stocks']
    expect(paths.filter(path => mayHavePath(filter, path))).to.deep.equal(paths.slice(0, 3))
  })
})
