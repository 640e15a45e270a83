import { expect } from 'chai'
import { NO_ROW } from '../../../../lib/core/table/column.ts'
import { PathIndex } from '../../../../lib/core/table/path-index.ts'
import { pathState } from '../../../../lib/model/crc32.ts'

/** Two words with the same CRC-32. So have all texts of equally many of them. */
const TWINS = ['plumless', 'buckeroo']
const WORDS = 10

describe('path index', () => {
  it('compares few paths, however many have the same hash', () => {
    const paths = Array.from(
      { length: 2 ** WORDS },
      (_, n) => `/${Array.from({ length: WORDS }, (_, bit) => TWINS[(n >> bit) & 1]).join('')}`,
    )
    expect(new Set(paths.map(pathState)).size).to.equal(1)
    let compared = 0
    const index = new PathIndex({
      pathAt: row => {
        compared++
        return paths[row]!
      },
    })
    for (const [row, path] of paths.entries()) expect(index.add(path, row)).to.equal(true)
    expect(compared).to.be.at.most(8 * paths.length)
    for (const [row, path] of paths.entries()) if (row % 3 === 0) index.remove(path, row)
    expect(paths.map(path => index.find(path))).to.deep.equal(paths.map((_, row) => (row % 3 === 0 ? NO_ROW : row)))
    expect(index.add(paths.at(-2)!, paths.length), 'there already, though its chain has room now').to.equal(false)
  })
})
