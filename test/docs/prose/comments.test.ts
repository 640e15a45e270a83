/** Rules for the comments of the product. `npm run lint` checks them. */
import { expect } from 'chai'
import { sourcesIn } from '../../architecture/source-files.ts'

const COLUMNS_MAX = 120

describe('comments', () => {
  const comments = [...sourcesIn('lib', 'transports')].flatMap(([path, source]) =>
    source
      .split('\n')
      .map((text, index) => ({ text, at: `${path}:${index + 1}` }))
      .filter(({ text }) => /^ *(\/\/|\/?\*)/.test(text)),
  )

  it(`have at most ${COLUMNS_MAX} columns`, () => {
    expect(comments.filter(({ text }) => [...text].length > COLUMNS_MAX).map(({ at }) => at)).to.deep.equal([])
  })
})
