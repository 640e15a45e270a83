import assert from 'node:assert/strict'
import { runInNewContext } from 'node:vm'
import { expect } from 'chai'
import * as fc from 'fast-check'
import { decodeCborValue, encodeCborValue } from '../../../../lib/model/codec/cbor.ts'
import { readableCbor, scanCbor } from '../../../../lib/model/codec/cbor-scan.ts'
import { ZooKeeperError } from '../../../../lib/model/errors.ts'
import { foreignCbor } from './foreign-cbor.ts'

const refuses = (act: () => unknown) => expect(act).to.throw(ZooKeeperError).with.property('code', 'CODEC_ERROR')
const hex = (digits: string) => Uint8Array.from(Buffer.from(digits, 'hex'))

/** Plain values, except those that CBOR cannot express: −0, and keys that an object cannot hold. */
const plain = fc.letrec<{ value: unknown }>(tie => ({
  value: fc.oneof(
    { maxDepth: 4 },
    fc.constantFrom(null, undefined, true, false, 2 ** 53, -(2 ** 53), 4294967295, -4294967296, 1.5, Infinity, NaN),
    fc.integer(),
    fc.double().filter(value => !Object.is(value, -0)),
    fc.bigInt({ min: -(2n ** 64n) + 1n, max: 2n ** 64n - 1n }),
    fc.string({ unit: 'binary' }),
    fc.uint8Array({ maxLength: 30 }).map(bytes => Buffer.from(bytes)),
    fc.date({ min: new Date('0001-01-01'), max: new Date('9999-12-31'), noInvalidDate: true }),
    fc.oneof(fc.int8Array(), fc.uint16Array(), fc.float32Array(), fc.float64Array(), fc.bigInt64Array()),
    fc.array(tie('value'), { maxLength: 5 }),
    fc.array(tie('value'), { maxLength: 1 }).map(items => new Set(items)),
    fc.array(fc.tuple(tie('value'), tie('value')), { maxLength: 1 }).map(entries => new Map(entries)),
    fc.dictionary(
      fc.string({ unit: 'grapheme', maxLength: 8 }).filter(key => key !== '__proto__'),
      tie('value'),
      { maxKeys: 5, noNullPrototype: true },
    ),
  ),
})).value

describe('cbor value codec', () => {
  it('R5: round-trips plain values', async () => {
    await fc.assert(
      fc.property(plain, value => {
        let bytes: Uint8Array
        try {
          bytes = encodeCborValue(value)
        } catch (error) {
          // Only the most negative bigints need more than 64 bits.
          expect(String(error)).to.match(/a tag/)
          return
        }
        expect(decodeCborValue(bytes)).to.deep.equal(value)
      }),
      { numRuns: 500 },
    )
  })

  it('returns bytes that share no buffer', () => {
    const first = encodeCborValue({ a: 'x'.repeat(100) })
    const kept = Uint8Array.from(first)
    for (let i = 0; i < 1000; i++) encodeCborValue({ b: 'y'.repeat(100) })
    expect(first).to.deep.equal(kept)
    expect(first.byteLength).to.equal(first.buffer.byteLength)
  })

  it('keeps no view onto its input', () => {
    const input = encodeCborValue({ a: Buffer.from('abc') })
    const value = decodeCborValue(input)
    input.fill(0)
    expect(value).to.deep.equal({ a: Buffer.from('abc') })
  })

  it('calls toJSON as JSON does, at any depth, and does not change the value', () => {
    class Money {
      readonly #cents = 199
      toJSON(key: string): unknown {
        return { key, cents: this.#cents }
      }
    }
    const value = { url: new URL('http://a/b'), list: [1, new Money()], same: { toJSON: () => undefined } }
    const { url, list } = value
    expect(decodeCborValue(encodeCborValue(value))).to.deep.equal({
      url: 'http://a/b',
      list: [1, { key: '1', cents: 199 }],
      same: undefined,
    })
    expect([value.url, value.list, value.list[1]]).to.deep.equal([url, list, list[1]])
  })

  it('stores objects of a class by their fields, and empty plain ones of any realm', () => {
    class Point {
      readonly x = 1
    }
    const bare = Object.create(null) as object
    const foreign = runInNewContext('({})') as object
    expect(decodeCborValue(encodeCborValue([new Point(), {}, bare, foreign]))).to.deep.equal([{ x: 1 }, {}, {}, {}])
  })

  it('stores an object of a class that has no field yet, alone and as a part', () => {
    class Limits {
      declare requests?: number
    }
    expect(decodeCborValue(encodeCborValue(new Limits()))).to.deep.equal({})
    expect(decodeCborValue(encodeCborValue({ limits: new Limits() }))).to.deep.equal({ limits: {} })
  })

  it('stores an ArrayBuffer as its bytes, alone and as a part, of any realm', () => {
    const foreign = runInNewContext('Uint8Array.from([1, 2, 3]).buffer') as ArrayBuffer
    for (const buffer of [Uint8Array.from([1, 2, 3]).buffer, foreign]) {
      expect(decodeCborValue(encodeCborValue(buffer))).to.deep.equal(Buffer.from([1, 2, 3]))
      expect(decodeCborValue(encodeCborValue({ buffer }))).to.deep.equal({ buffer: Buffer.from([1, 2, 3]) })
    }
  })

  it('keeps dates, maps, sets and typed arrays of a subclass or of another realm', () => {
    const source = `[new Date(5), new Map([['__proto__', { a: new Set([1]) }]]), new Float32Array([1.5]), new Uint8Array(1)]`
    const expected = [new Date(5), new Map([['__proto__', { a: new Set([1]) }]]), new Float32Array([1.5]), Buffer.of(0)]
    expect(decodeCborValue(encodeCborValue([...runInNewContext(source)]))).to.deep.equal(expected)
    class Index extends Map<number, number> {}
    expect(decodeCborValue(encodeCborValue(new Index([[1, 2]])))).to.deep.equal(new Map([[1, 2]]))
  })

  it('stores only the elements of a typed array that is a view', () => {
    const view = Int16Array.of(1, 2, 3, 4).subarray(1, 3)
    expect(decodeCborValue(encodeCborValue(view))).to.deep.equal(Int16Array.of(2, 3))
  })

  it('stores a DataView as its bytes', () => {
    expect(decodeCborValue(encodeCborValue(new DataView(Uint8Array.of(1).buffer)))).to.deep.equal(Buffer.of(1))
  })

  it('keeps each millisecond of a date within 2⁴² s of 1970, and each whole second beyond', () => {
    const limit = 2 ** 42 * 1000
    const near = Array.from({ length: 2001 }, (_, back) => limit - back)
    const dates = [...near, limit + 1000, 8.64e15].flatMap(ms => [new Date(ms), new Date(-ms)])
    expect(decodeCborValue(encodeCborValue(dates))).to.deep.equal(dates)
    for (const ms of [limit + 1, -limit - 1])
      expect(() => encodeCborValue(new Date(ms))).to.throw(/fraction of a second, over 139,000 years from 1970/)
  })

  it('does not take a large number for a date', () => {
    expect(decodeCborValue(encodeCborValue([new Date(1), 2 ** 42 + 0.5]))).to.deep.equal([new Date(1), 2 ** 42 + 0.5])
  })

  it('reads dates as text, and typed arrays in either byte order', () => {
    const date = `c07819${Buffer.from('2027-01-01T01:00:00+01:00').toString('hex')}`
    expect(decodeCborValue(hex(date))).to.deep.equal(new Date(Date.UTC(2027, 0)))
    expect(['d841420102', 'd845420201'].map(digits => decodeCborValue(hex(digits)))).to.deep.equal([
      Uint16Array.of(258),
      Uint16Array.of(258),
    ])
  })

  it('names what it cannot store', () => {
    expect(() => encodeCborValue({ a: Promise.resolve(1) })).to.throw(/class Promise has no fields/)
  })

  // biome-ignore format: a table
  const ofOthers: [string, string, unknown][] = [
    ['an object of Jackson', 'bf61619f01bfffffff', { a: [1, {}] }],
    ['integer keys of cbor2', 'a107657065617273', new Map([[7, 'pears']])],
    ['indefinite containers of cbor2', 'bf019fbf6161d901029f02ffffffff', new Map([[1, [{ a: new Set([2]) }]]])],
    ['byte keys of CBOR::XS', 'a1446e616d65457065617273', new Map([[Buffer.from('name'), Buffer.from('pears')]])],
    ['a self-described value of CBOR::XS', 'd9d9f78101', [1]],
    ['a text in chunks', '7f61616062c3a4ff', 'aä'],
    ['a typed array in chunks', 'd8455f41024101ff', Uint16Array.of(258)],
    ['a date as a key', 'a1c10101', new Map([[new Date(1000), 1]])],
    ['the keys "1" and 1', 'a26131a1020301f6', new Map<unknown, unknown>([['1', new Map([[2, 3]])], [1, null]])],
    ['a map without a tag in one with it', 'd90103a101a10101', new Map([[1, new Map([[1, 1]])]])],
  ]
  for (const [what, digits, value] of ofOthers)
    it(`reads ${what}, and never writes that form`, () => {
      expect(decodeCborValue(hex(digits))).to.deep.equal(value)
      refuses(() => scanCbor(Buffer.from(digits, 'hex')))
    })

  it('R5: reads a value in any mix of definite and indefinite lengths', async () => {
    await fc.assert(
      fc.property(foreignCbor, ({ bytes, value }) => void assert.deepEqual(decodeCborValue(bytes), value)),
      { numRuns: 500 },
    )
  })

  class Stock extends Map<number, number> {
    override readonly [Symbol.toStringTag] = 'Stock'
    readonly counted = new Date(0)
  }
  class Pages {
    readonly size = 1;
    *[Symbol.iterator]() {
      yield this.size
    }
  }
  const cycle: unknown[] = []
  cycle.push(cycle)
  const circularMap = new Map()
  circularMap.set(1, circularMap)
  const unencodable: [string, unknown][] = [
    ['a Date with a field', Object.assign(new Date(0), { zone: 'UTC' })],
    ['a Map with a field', Object.assign(new Map([[1, 2]]), { max: 1 })],
    ['a Map with a Date as a field', Object.assign(new Map([[1, 2]]), { at: new Date(0) })],
    ['a Set with a Set as a field', Object.assign(new Set([1]), { removed: new Set() })],
    ['a Date with a URL as a field', Object.assign(new Date(0), { source: new URL('http://a') })],
    ['a RegExp with a Date as a field', Object.assign(/a/, { at: new Date(0) })],
    ['a Map of another realm with a field', runInNewContext('Object.assign(new Map([[1, 2]]), { at: new Date(0) })')],
    ['a Map with its own tag and a field', new Stock([[1, 2]])],
    ['an iterable with a field, which release 0.7 could not read', new Pages()],
    ['a Promise in a Set', new Set([Promise.resolve(1)])],
    ['a Promise as the key of a Map', new Map([[Promise.resolve(1), 1]])],
    ['a Map that holds itself', circularMap],
    ['sets over 64 deep', Array.from({ length: 65 }).reduce<unknown>(inner => new Set([inner]), 1)],
    ['a regular expression', /a/],
    ['an Error', new Error('x')],
    ['a Promise', { a: Promise.resolve(1) }],
    ['a WeakMap', new WeakMap()],
    ['a number as an object', Object(5)],
    [
      'a toJSON that never ends',
      {
        toJSON: function again() {
          return { toJSON: again }
        },
      },
    ],
    ['a key __proto__ with toJSON', JSON.parse('{"__proto__":{"a":1},"b":2}')],
    ['shared memory', new SharedArrayBuffer(8)],
    ['an iterable', new URLSearchParams('a=1')],
    ['a function', () => 1],
    ['a symbol', Symbol('x')],
    ['a bigint beyond 64 bits', 2n ** 64n],
    ['a lone surrogate', '\ud800'],
    ['a lone surrogate in a long string', ['\ud800'.padStart(99)]],
    ['a lone surrogate in a long key', { ['\ud800'.padStart(99)]: 1 }],
    ['a lone surrogate in a key', { '\udfff': 1 }],
    ['a key __proto__', JSON.parse('{"__proto__":1}')],
    ['a cycle', cycle],
    ['nesting over 64 deep', Array.from({ length: 65 }).reduce<unknown>(inner => [inner], 1)],
  ]
  for (const [what, value] of unencodable) {
    it(`refuses to encode ${what}, and goes on working`, () => {
      refuses(() => encodeCborValue(value))
      expect(decodeCborValue(encodeCborValue({ a: [1] }))).to.deep.equal({ a: [1] })
    })
  }

  const hostile: [string, string][] = [
    ['nothing', ''],
    ['two values', '0102'],
    ['an array cut short', '8201'],
    ['a text cut short', '6261'],
    ['an argument cut short', '19ff'],
    ['a count above the bytes that remain', '9affffffff'],
    ['a 64-bit count', '9bffffffffffffffff'],
    ['a map count above the bytes that remain', 'bb8000000000000000'],
    ['an indefinite array without a break', '9f01'],
    ['an indefinite integer', '1f'],
    ['an indefinite tag', 'df01'],
    ['a break after a key', 'bf6161ff'],
    ['a break after the key of a Map', 'bf01ff'],
    ['a break after a tag', '829fc1ff01'],
    ['a break in a definite array', '9f81ffff'],
    ['indefinite arrays over 64 deep', '9f'.repeat(65) + 'ff'.repeat(65)],
    ['chunks without a break', '7f6161'],
    ['a chunk of another type', '7f4161ff'],
    ['a chunk of chunks', '7f7f6161ffff'],
    ['a chunk cut short', '7f7affffffffff'],
    ['a character across chunks', '7f61c361a4ff'],
    ['a key __proto__ in chunks', 'a17f625f5f6770726f746f5f5fff01'],
    ['half an element in chunks', 'd8455f4101420203ff'],
    ['a lone break', 'ff'],
    ['a date of bytes', 'c14101'],
    ['a date of true', 'c1f5'],
    ['a date of 64 bits', 'c11b0000000000000001'],
    ['a date without a time zone', `c073${Buffer.from('2013-03-21T20:04:00').toString('hex')}`],
    ['a date in month 13', `c074${Buffer.from('2013-13-21T20:04:00Z').toString('hex')}`],
    ['a set of a text', 'd901026161'],
    ['a Map of an array', 'd9010380'],
    ['a typed array of a number', 'd8551affffffff'],
    ['a typed array with half an element', 'd855420000'],
    ['a typed array of 128-bit floats', 'd85740'],
    ['a tag on a tag', 'c1c101'],
    ['a tag without a value', 'c1'],
    ['a big integer', 'c24101'],
    ['a regular expression', 'd81b8366526567457870616160'],
    ['a record definition', 'd9dfff831901004161'],
    ['a shared reference', 'd81c80'],
    ['a packed value', 'e0'],
    ['a simple value in two bytes', 'f8ff'],
    ['a key __proto__', 'a1695f5f70726f746f5f5f01'],
    ['text that is not UTF-8', '61ff'],
    ['a surrogate', '63eda080'],
  ]
  for (const [what, digits] of hostile) {
    it(`refuses to decode ${what}, and goes on working`, () => {
      // The scan must refuse it, whatever cbor-x would throw.
      refuses(() => scanCbor(Buffer.from(digits, 'hex')))
      refuses(() => readableCbor(Buffer.from(digits, 'hex')))
      refuses(() => decodeCborValue(hex(digits)))
      expect(decodeCborValue(hex('a1616101'))).to.deep.equal({ a: 1 })
    })
  }

  it('checks a count against the remaining bytes before it reads further', () => {
    expect(() => scanCbor(Buffer.from(`9affffffff${'00'.repeat(1000)}`, 'hex'))).to.throw(/more items than bytes/)
  })

  it('refuses a megabyte of nesting or of big integer in no time', () => {
    const started = process.cpuUsage()
    refuses(() => decodeCborValue(new Uint8Array(1_000_000).fill(0x81)))
    const bigInteger = new Uint8Array(1_000_000)
    bigInteger.set([0xc2, 0x5a, 0, 0x0f, 0x42, 0x3a])
    refuses(() => decodeCborValue(bigInteger))
    expect(process.cpuUsage(started).user / 1000).to.be.below(200)
  })

  it('R5: answers every other input with a value or CODEC_ERROR', async () => {
    await fc.assert(
      fc.property(plain, fc.nat(), fc.nat(255), (value, place, byte) => {
        let bytes: Uint8Array
        try {
          bytes = encodeCborValue(value)
        } catch {
          return
        }
        bytes[place % bytes.length] = byte
        for (const input of [bytes, bytes.subarray(0, place % bytes.length)]) {
          try {
            decodeCborValue(input)
          } catch (error) {
            expect(error).to.be.instanceOf(ZooKeeperError).with.property('code', 'CODEC_ERROR')
          }
        }
      }),
      { numRuns: 2000 },
    )
  })
})
