import { expect } from 'chai'
import * as fc from 'fast-check'
import { decodeValue, encodeValue, json, makeCodec, raw, text } from '../../../../lib/client/values/codec.ts'
import { cbor } from '../../../../lib/peer.ts'

describe('codec', () => {
  it('gives back what was encoded', async () => {
    await fc.assert(
      fc.property(fc.uint8Array(), bytes => {
        expect(raw.decode(raw.encode(bytes))).to.deep.equal(bytes)
      }),
    )
    await fc.assert(
      fc.property(fc.string({ unit: 'grapheme' }), value => {
        expect(text.decode(text.encode(value))).to.equal(value)
      }),
    )
    await fc.assert(
      fc.property(fc.jsonValue(), value => {
        expect(json.decode(json.encode(value))).to.deep.equal(JSON.parse(JSON.stringify(value)))
      }),
    )
  })
  it('takes undefined for no data, without calling the codec', () => {
    expect(encodeValue(raw, undefined, '/a')).to.equal(null)
    expect(decodeValue(raw, null, '/a')).to.equal(undefined)
  })
  it('reads no value from no bytes where they can stand for none', () => {
    const empty = new Uint8Array()
    expect([json, cbor].map(codec => decodeValue(codec, empty, '/'))).to.deep.equal([undefined, undefined])
    expect(decodeValue(text, empty, '/')).to.equal('')
    expect(decodeValue(raw, empty, '/')).to.deep.equal(empty)
  })
  it('is refused when it is not made of a name and two functions', () => {
    for (const wrong of [[], [{}], ['x'], ['x', String], [1, String, String]]) {
      expect(() => (makeCodec as (...given: unknown[]) => unknown)(...wrong)).to.throw(/BAD_OPTIONS/)
    }
  })
  it('keeps bytes apart: raw and made codecs never share them', () => {
    const bytes = Uint8Array.of(1, 2)
    const views = makeCodec<Uint8Array>(
      'views',
      value => value,
      stored => stored.subarray(0, 1),
    )
    raw.decode(bytes).fill(9)
    raw.encode(bytes).fill(9)
    views.decode(bytes).fill(9)
    expect([...bytes]).to.deep.equal([1, 2])
    const pooled = Buffer.from('ab')
    raw.encode(pooled).fill(9)
    expect(pooled.toString()).to.equal('ab')
  })
  it('CODEC_ERROR names codec, path and cause', () => {
    const cycle: { self?: unknown } = {}
    cycle.self = cycle
    const wrong: Array<() => unknown> = [
      () => encodeValue(json, cycle, '/a'),
      () => encodeValue(json, () => 1, '/a'),
      () => encodeValue(json, Promise.resolve(1), '/a'),
      () => encodeValue(text, 7 as never, '/a'),
      () => encodeValue(raw, 'x' as never, '/a'),
      () => decodeValue(json, Uint8Array.of(0x7b), '/a'),
      () => decodeValue(text, Uint8Array.of(0xff), '/a'),
    ]
    for (const act of wrong)
      expect(act).to.throw().with.include({ code: 'CODEC_ERROR', path: '/a', outcome: 'not-applied' })
    expect(() => encodeValue(cbor, new WeakMap(), '/a')).to.throw(
      /cbor codec .* for \/a: .*class WeakMap has no fields/,
    )
    const broken = { name: 'broken', encode: () => 'text' as never, decode: () => 0 }
    expect(() => encodeValue(broken, 1, '/a')).to.throw(/broken codec did not return/)
  })
  it('a byte order mark is part of a text', () => {
    expect(text.decode(text.encode('\ufeffa'))).to.equal('\ufeffa')
  })
})
