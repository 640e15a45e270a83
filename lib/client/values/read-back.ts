/**
 * The check of each `update`, and of each `set` after a `get` in a transaction: the schema must read from the new
 * bytes what the function has made. A merge with the stored value is only a candidate for this check.
 *
 * The schema may still add defaults, derive fields from others, sort lists, and trim a text or change its case.
 */
import type { ZooKeeperError } from '../../model/errors.js'
import { type Codec, type Decoded, decodeValue, tryDecode } from './codec.js'
import {
  type Difference,
  differences,
  isJsonType,
  isSameJson,
  type Path,
  partAt,
  shapeOf,
  withParts,
} from './differences.js'
import { inOrderOf } from './item-order.js'
import { withoutSchema } from './schema.js'

export interface ReadBack {
  readonly bytes: Uint8Array
  readonly value: unknown
  readonly invalid?: ZooKeeperError
  /** The parts that readers would not get as the function has made them. Empty if the candidate passes. */
  readonly misread: readonly Path[]
  /** The misread parts that the bytes lack, such as a default of another variant of a union. */
  readonly omitted?: readonly Difference[]
  /** The bytes are valid, and the merge has put no other value into a misread part than the function's own. */
  readonly isWritable: boolean
}

/** The last argument spares a caller that has decoded the bytes, and compared them with `equals`, a second pass. */
export function readBack(
  codec: Codec<unknown>,
  path: string,
  made: unknown,
  bytes: Uint8Array,
  { value, invalid, equals }: Decoded<unknown> & { readonly equals?: unknown } = tryDecode(codec, bytes, path),
): ReadBack {
  if (invalid) return refused(invalid)
  if (equals === made || isSameJson(made, value)) return { bytes, value, misread: [], isWritable: true }
  const stored = decodeValue(withoutSchema(codec), bytes, path)
  const isStored = ({ path }: Difference) => partAt(stored, path) !== undefined
  const read = inOrderOf(made, value)
  const changed = differences(made, read).filter(each => !isSameText(each))
  const converted = changed.filter(isStored)
  const revived = differences(read, made).filter(each => each.read === undefined && isStored(each))
  const omitted = notDerived(
    codec,
    bytes,
    made,
    changed.filter(each => !isStored(each)),
  )
  // A sorted list keeps its order when it is stored in that order. A reversed one does not.
  const again = read === value ? value : outputOf(codec, inOrderOf(value, made, stored))
  const moved = inOrderOf(value, again) === again ? [] : differences(made, value).slice(0, 1)
  const isOwn = ({ path, given, read }: Difference) =>
    read === undefined || typeof given === 'object' || Object.is(given, partAt(stored, path))
  return {
    bytes,
    value,
    misread: [...converted, ...revived, ...omitted, ...moved].map(({ path }) => path),
    omitted,
    isWritable: revived.length === 0 && converted.every(isOwn),
  }
}

/** A candidate that the codec or its schema refuses. */
export function refused(invalid: ZooKeeperError): ReadBack {
  const misread = invalid.issues?.length ? invalid.issues.map(({ path }) => path) : [[]]
  return { bytes: new Uint8Array(), value: undefined, invalid, misread, isWritable: false }
}

/** The first candidate that passes. Otherwise the one with the fewest misread parts, if possible a writable one. */
export function bestOf<Candidate extends ReadBack>(candidates: Iterable<Candidate>): Candidate {
  const failed: Candidate[] = []
  for (const candidate of candidates) {
    if (candidate.misread.length === 0) return candidate
    failed.push(candidate)
  }
  return failed.sort((a, b) => Number(b.isWritable) - Number(a.isWritable) || a.misread.length - b.misread.length)[0]!
}

/** Of the parts that the bytes lack, those for which a stored value would count. */
function notDerived(codec: Codec<unknown>, bytes: Uint8Array, made: unknown, parts: Difference[]): Difference[] {
  if (parts.length === 0) return parts
  const withThem = inOrderOf(made, outputOf(codec, withParts(withoutSchema(codec).decode(bytes), parts)))
  if (withThem === undefined) return []
  // A derived field may differ at each read, as an age does.
  const again = inOrderOf(made, codec.decode(bytes))
  const isAsIn = (value: unknown, { path, read }: Difference) => differences(read, partAt(value, path)).length === 0
  return parts.filter(part => !isAsIn(withThem, part) && isAsIn(again, part))
}

/** What readers would get for a stored value. Undefined if the codec or its schema refuses it. */
export function outputOf(codec: Codec<unknown>, stored: unknown): unknown {
  try {
    return codec.decode(withoutSchema(codec).encode(stored))
  } catch {
    return undefined
  }
}

/** A schema may name only its first issue, and each further merge costs a pass over the value. */
const MERGES_MAX = 8

/** The fields in which earlier candidates have failed. A field of one list item stands for that field in all. */
export class MisreadFields {
  readonly #shapes = new Set<string>()
  #merges = 0

  /** Returns whether another merge may do better. */
  add({ misread }: ReadBack): boolean {
    const { size } = this.#shapes
    for (const path of misread) this.#shapes.add(shapeOf(path))
    return this.#shapes.size > size && ++this.#merges < MERGES_MAX
  }

  has(path: Path): boolean {
    return this.#shapes.has(shapeOf(path)) || (path.length > 0 && this.has(path.slice(0, -1)))
  }
}

/** The stored parts that the output lacks, or has replaced with a fallback. */
export function unseenParts(stored: unknown, output: unknown, isConverted: (path: Path) => boolean): Difference[] {
  const isCoerced = ({ given, read }: Difference) =>
    !isJsonType(read) || (typeof given === 'string' && Number(given) === read)
  return differences(stored, inOrderOf(stored, output)).filter(
    each => each.read === undefined || !(isConverted(each.path) || isSameText(each) || isCoerced(each)),
  )
}

/** A schema may trim a text or change its case. Unlike a conversion, that does no harm when it is repeated. */
function isSameText({ given, read }: Difference): boolean {
  const plain = (text: string) => text.trim().toUpperCase().normalize()
  return typeof given === 'string' && typeof read === 'string' && plain(given) === plain(read)
}
