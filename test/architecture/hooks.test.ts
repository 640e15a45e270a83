/** Mocha runs a hook outside of a `describe` around the tests of all files. */
import { expect } from 'chai'
import { sourcesIn } from './source-files.ts'

describe('hooks for each test', () => {
  it('stand inside a describe', () => {
    const global = [...sourcesIn('test')].filter(([, source]) => /^(before|after)Each\(/m.test(source))
    expect(global.map(([path]) => path)).to.deep.equal([])
  })
})
