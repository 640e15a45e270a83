import { expect } from 'chai'
import { JuteWriter } from '../../../../lib/zookeeper/jute/writer.ts'

describe('jute writer', () => {
  const frame = (writer: JuteWriter, bytes: number): Uint8Array => {
    writer.begin()
    writer.buffer(new Uint8Array(bytes).fill(1))
    writer.end()
    return writer.take()
  }

  it('puts small frames into one block, and never overwrites bytes that were taken', () => {
    const writer = new JuteWriter()
    const [first, second] = [frame(writer, 10), frame(writer, 20)]
    expect(first.buffer).to.equal(second.buffer)
    expect([first.length, second.length]).to.deep.equal([18, 28])
    expect([...first]).to.deep.equal([0, 0, 0, 14, 0, 0, 0, 10, ...new Uint8Array(10).fill(1)])
  })

  it("writes characters beyond U+FFFF in UTF-8, or as ZooKeeper's server does", () => {
    const bytes = (asJava: boolean, text: string): string => {
      const writer = new JuteWriter(asJava)
      writer.text(text)
      return Buffer.from(writer.take()).toString('hex')
    }
    expect([bytes(false, '/😀'), bytes(true, '/😀')]).to.deep.equal(['000000052ff09f9880', '000000072feda0bdedb880'])
    for (const text of ['/a', 'ä€\uffff', '']) expect(bytes(true, text)).to.equal(bytes(false, text))
    expect(bytes(true, 'aä€😀')).to.equal('0000000c61c3a4e282aceda0bdedb880')
  })

  it('releases its block when idle, but not while it has buffered bytes', () => {
    const writer = new JuteWriter()
    const first = frame(writer, 10)
    writer.rest()
    writer.int(7)
    writer.rest()
    const second = writer.take()
    expect([...second]).to.deep.equal([0, 0, 0, 7])
    expect(second.buffer).not.to.equal(first.buffer)
  })

  it('does not keep a large block', () => {
    const writer = new JuteWriter()
    const [large, small] = [frame(writer, 1_000_000), frame(writer, 10)]
    expect(large.length).to.equal(1_000_008)
    expect(small.buffer).not.to.equal(large.buffer)
    expect(small.buffer.byteLength).to.be.lessThan(5000)
  })
})
