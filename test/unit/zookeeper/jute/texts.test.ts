import { expect } from 'chai'
import * as fc from 'fast-check'
import { JuteReader } from '../../../../lib/zookeeper/jute/reader.ts'
import { list, text } from '../../../../lib/zookeeper/jute/schema.ts'
import { JuteWriter } from '../../../../lib/zookeeper/jute/writer.ts'

describe('a vector of strings', () => {
  it('is read as it was written, with short, long and non-ASCII strings side by side', async () => {
    const name = fc.oneof(fc.string(), fc.string({ unit: 'binary' }), fc.string({ maxLength: 600, size: 'max' }))
    const holds = fc.property(fc.array(name, { maxLength: 30, size: 'max' }), names => {
      const writer = new JuteWriter()
      list(text).write(writer, names)
      const reader = new JuteReader(writer.take())
      expect(reader.texts()).to.deep.equal(names)
      expect(reader.remaining).to.equal(0)
    })
    await fc.assert(holds)
  })
})
