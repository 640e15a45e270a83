/** Random CBOR as other encoders write it: indefinite lengths, strings in chunks, and maps with any keys and no tag. */
import * as fc from 'fast-check'

interface Encoded {
  readonly bytes: Buffer
  readonly value: unknown
}

const [UINT, BYTES, TEXT, ARRAY, MAP] = [0, 2, 3, 4, 5]

/** Without a count, the length is indefinite. */
function item(major: number, count: number | undefined, parts: readonly Uint8Array[]): Buffer {
  const type = major << 5
  if (count === undefined) return Buffer.concat([Buffer.of(type | 31), ...parts, Buffer.of(0xff)])
  return Buffer.concat([count < 24 ? Buffer.of(type | count) : Buffer.of(type | 25, count >> 8, count), ...parts])
}

function string(major: number, chunks: readonly Uint8Array[]): Encoded {
  const parts = chunks.map(chunk => item(major, chunk.length, [chunk]))
  const whole = Buffer.concat(chunks)
  return {
    bytes: parts.length === 1 ? parts[0]! : item(major, undefined, parts),
    value: major === TEXT ? `${whole}` : whole,
  }
}

function array([items, isDefinite]: [Encoded[], boolean]): Encoded {
  const parts = items.map(({ bytes }) => bytes)
  return { bytes: item(ARRAY, isDefinite ? items.length : undefined, parts), value: items.map(({ value }) => value) }
}

function map([pairs, isDefinite]: [[Encoded, Encoded][], boolean]): Encoded {
  const parts = pairs.flat().map(({ bytes }) => bytes)
  const entries = pairs.map(([key, { value }]) => [key.value, value] as const)
  const value = entries.every(([key]) => typeof key === 'string') ? Object.fromEntries(entries) : new Map(entries)
  return { bytes: item(MAP, isDefinite ? pairs.length : undefined, parts), value }
}

const few = <T>(each: fc.Arbitrary<T>) => fc.array(each, { maxLength: 3 })
const text = few(fc.oneof(fc.string(), fc.string({ unit: 'grapheme' })).map(chunk => Buffer.from(chunk)))
  .map(chunks => string(TEXT, chunks))
  .filter(({ value }) => value !== '__proto__')

export const foreignCbor = fc.letrec<{ any: Encoded }>(tie => ({
  any: fc.oneof(
    { maxDepth: 4, depthSize: 'max' },
    text,
    fc.nat(0xffff).map(value => ({ bytes: item(UINT, value, []), value })),
    few(fc.uint8Array()).map(chunks => string(BYTES, chunks)),
    fc.tuple(few(tie('any')), fc.boolean()).map(array),
    fc.tuple(few(fc.tuple(text, tie('any'))), fc.boolean()).map(map),
    fc.tuple(few(fc.tuple(tie('any'), tie('any'))), fc.boolean()).map(map),
  ),
})).any
