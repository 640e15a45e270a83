/**
 * Reads DER, the encoding of certificates and key stores: each value is a tag, a length and its content.
 *
 * - Values are views of the input, and are read one level at a time. So input cannot force allocations or recursion.
 * Source: ITU-T X.690.
 */
import { ZooKeeperError } from '../../model/errors.ts'

export const Tag = { integer: 0x02, octets: 0x04, oid: 0x06, sequence: 0x30, explicit0: 0xa0 } as const
const CONSTRUCTED = 0x20
const OID_BYTES_MAX = 64

/** Every member throws BAD_OPTIONS for malformed input. */
export class Der {
  readonly tag: number
  readonly content: Buffer
  /** With tag and length. */
  readonly bytes: Buffer

  /** The value at the start of `input`. */
  constructor(input: Buffer) {
    const [tag, first] = input
    if (tag === undefined || first === undefined) throw damaged()
    if (first === 0x80) throw unusable('it is in BER, not in DER; export it again with keytool or openssl')
    const start = first < 0x80 ? 2 : 2 + first - 0x80
    if (start > Math.min(6, input.length)) throw damaged()
    const end = start + (first < 0x80 ? first : input.readUIntBE(2, start - 2))
    if (end > input.length) throw damaged()
    this.tag = tag
    this.content = input.subarray(start, end)
    this.bytes = input.subarray(0, end)
  }

  /** The values in a sequence, a set or an explicit tag. */
  *[Symbol.iterator](): Generator<Der, undefined> {
    if ((this.tag & CONSTRUCTED) === 0) throw damaged()
    for (let rest = this.content; rest.length > 0;) {
      const item = new Der(rest)
      rest = rest.subarray(item.bytes.length)
      yield item
    }
  }

  at(index: number): Der {
    let position = 0
    for (const item of this) if (position++ === index) return item
    throw damaged()
  }

  get octets(): Buffer {
    if (this.tag !== Tag.octets) throw damaged()
    return this.content
  }

  /** A small unsigned integer. */
  get count(): number {
    const { length } = this.content
    if (this.tag !== Tag.integer || length === 0 || length > 6) throw damaged()
    return this.content.readUIntBE(0, length)
  }

  /** @example '2.5.4.3' */
  get oid(): string {
    if (this.tag !== Tag.oid || this.content.length > OID_BYTES_MAX) throw damaged()
    const arcs: bigint[] = []
    let arc = 0n
    for (const byte of this.content) {
      arc = (arc << 7n) | BigInt(byte & 0x7f)
      if (byte >= 0x80) continue
      arcs.push(arc)
      arc = 0n
    }
    const [firstTwo, ...rest] = arcs
    if (firstTwo === undefined || arc !== 0n) throw damaged()
    const root = firstTwo < 80n ? firstTwo / 40n : 2n
    return [root, firstTwo - root * 40n, ...rest].join('.')
  }
}

/** The error for a certificate or store. The caller adds its name. */
export function unusable(reason: string): ZooKeeperError {
  return new ZooKeeperError('BAD_OPTIONS', reason)
}

function damaged(): ZooKeeperError {
  return unusable('it is damaged or cut off')
}
