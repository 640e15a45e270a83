import { expect } from 'chai'
import { encodeCborValue } from '../../../../lib/model/codec/cbor.ts'
import { previewOf } from '../../../../lib/monitoring/admin/views/tree-reads.ts'

describe('the preview of a dead letter or an earlier value', () => {
  it('has CBOR decoded, in one line', () => {
    const values = [{ order: 482137, tags: new Set(['a']) }, ['a'], 10, 53, true]
    const shown = ["{ order: 482137, tags: Set(1) { 'a' } }", "[ 'a' ]", '10', '53', 'true']
    expect(values.map(value => previewOf(encodeCborValue(value)))).to.deep.equal(shown)
  })

  it('shows the fields behind a long text, and is bounded', () => {
    const body = 'x'.repeat(10_000)
    expect(previewOf(encodeCborValue({ body, order: 7 }))).to.include('order: 7')
    expect(previewOf(encodeCborValue([body, body, body, body]))).to.have.length(301)
  })

  it('leaves text and JSON as they are, even if they are valid CBOR', () => {
    for (const text of ['', '5', '85', 'cart', 'bä', 'cat\n', '{"a":1}'])
      expect(previewOf(Buffer.from(text))).to.equal(text)
  })
})
