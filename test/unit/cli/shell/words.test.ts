import { expect } from 'chai'
import * as fc from 'fast-check'
import { wordsOf } from '../../../../lib/cli/shell/words.ts'

describe('the shell', () => {
  it('takes every JSON object and array for one word', async () => {
    const nested = fc.jsonValue().filter(value => typeof value === 'object' && value !== null)
    const property = fc.property(nested, fc.constantFrom(0, 1), (value, indent) => {
      const json = JSON.stringify(value, null, indent).replaceAll('\n', ' ')
      expect(wordsOf(`set /a ${json} -v 1`)).to.deep.equal(['set', '/a', json, '-v', '1'])
    })
    await fc.assert(property, { seed: 1 })
  })

  it('takes a comment without a space after a read', () => {
    expect(wordsOf('get /a #why')).to.deep.equal(['get', '/a'])
  })

  it('reads quotes, escapes and comments as sh does', () => {
    const meant = String.raw`{\"a\":1} 'it'\''s' a\ b --acl="x y" /a/"b c" # why`
    expect(wordsOf(`set ${meant}`)).to.deep.equal(['set', '{"a":1}', "it's", 'a b', '--acl=x y', '/a/b c'])
  })
})
