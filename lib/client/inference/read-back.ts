/**
 * The check of each `update`, and of each `set` after a `get` in a transaction: the schema must read from the new
 * bytes what the function has made. A merge with the stored value is only a candidate for this check.
 *
 * The schema may still add defaults, derive fields from others, sort lists, and trim a text or change its case.
 */
import type { ZooKeeperError } from '../../model/errors.js'
import { type Codec, type Decoded, decodeValue, tryDecode } from '../values/codec.js'
import { withoutSchema } from '../values/schema.js'
import {
  type Difference,
  differences,
  isJsonType,
  isSameJson,
  nameOfPart,
  type Path,
  partAt,
  shapeOf,
  withoutParts,
  withParts,
} from './differences.js'
import { inOrderOf, normalized } from './item-order.js'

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
  /** The changed parts that the schema makes from other fields. */
  readonly derived?: readonly Path[]
}

/** What the encoder knows about its bytes. */
export interface EncodingFacts {
  /** The input, if readers get exactly that. */
  readonly equals?: unknown
  /** The defaults that it has stored, because they differ at each read. */
  readonly defaults?: readonly Path[] | undefined
}

/** The last argument spares a caller that has decoded the bytes, and compared them with `equals`, a second pass. */
export function readBack(
  codec: Codec<unknown>,
  path: string,
  made: unknown,
  bytes: Uint8Array,
  { value, invalid, equals, defaults }: Decoded<unknown> & EncodingFacts = tryDecode(codec, bytes, path),
): ReadBack {
  if (invalid) return refused(invalid)
  if (equals === made || isSameJson(made, value)) return { bytes, value, misread: [], isWritable: true }
  const stored = decodeValue(withoutSchema(codec), bytes, path)
  const isStored = ({ path }: Difference) => partAt(stored, path) !== undefined
  const read = inOrderOf(made, value, value, stored)
  const changed = differences(made, read).filter(each => !isSameText(each))
  const converted = changed.filter(isStored)
  const ofDefaults = new Set(defaults?.map(nameOfPart))
  const revived = differences(read, made).filter(
    each => each.read === undefined && isStored(each) && !ofDefaults.has(nameOfPart(each.path)),
  )
  const { omitted, derived } = causesOf(
    codec,
    bytes,
    made,
    changed.filter(each => !isStored(each)),
  )
  // A sorted list is read the same when it is stored in that order. A reversed list or a converted tuple is not.
  const sorted = read === value ? undefined : inOrderOf(value, made, stored)
  const again = sorted === undefined ? value : (outputOf(codec, sorted) ?? value)
  const isSteady = differences(value, again).every(({ path }) => partAt(sorted, path) === undefined)
  const moved = isSteady && inOrderOf(value, again) === again ? [] : differences(made, value).slice(0, 1)
  const isOwn = ({ path, given, read }: Difference) =>
    read === undefined || typeof given === 'object' || Object.is(given, partAt(stored, path))
  return {
    bytes,
    value,
    misread: [...converted, ...revived, ...omitted, ...moved].map(({ path }) => path),
    omitted,
    derived: derived.map(({ path }) => path),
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

/** A part that the bytes lack is omitted if readers would get it once it is stored, and otherwise derived. */
function causesOf(codec: Codec<unknown>, bytes: Uint8Array, made: unknown, parts: Difference[]) {
  if (parts.length === 0) return { omitted: [], derived: [] }
  const withThem = inOrderOf(made, outputOf(codec, withParts(withoutSchema(codec).decode(bytes), parts)))
  // A derived field may differ at each read, as an age does.
  const again = inOrderOf(made, codec.decode(bytes))
  const isAsIn = (value: unknown, { path, read }: Difference) => differences(read, partAt(value, path)).length === 0
  const isConverted = (part: Difference) => part.read !== undefined && !isAsIn(withThem, { ...part, read: part.given })
  const isDerived = (part: Difference) => withThem === undefined || isAsIn(withThem, part) || isConverted(part)
  const steady = parts.filter(part => isAsIn(again, part))
  return { omitted: steady.filter(part => !isDerived(part)), derived: steady.filter(isDerived) }
}

/**
 * For a candidate that drops unseen fields of the value `stored`. A renamed field looks derived, but it is misread:
 * the schema has made it from one of those fields.
 */
export function withRenamed<Checked extends ReadBack>(
  checked: Checked,
  codec: Codec<unknown>,
  stored: unknown,
): Checked {
  if (!checked.derived?.length) return checked
  const plain = withoutSchema(codec)
  const before = outputOf(codec, stored)
  const unseen = unseenParts(stored, before, () => true)
    .map(({ path }) => path)
    .filter(path => typeof path.at(-1) === 'string')
  const renamed = new MisreadFields()
  // One depth at a time, because the schema may require the fields at another.
  for (const depth of new Set(unseen.map(({ length }) => length))) {
    const dropped = unseen.filter(({ length }) => length === depth)
    const read = outputOf(codec, withoutParts(plain.decode(plain.encode(stored)), dropped))
    if (read !== undefined)
      renamed.add({ misread: differences(before, inOrderOf(before, read)).map(({ path }) => path) })
  }
  return { ...checked, misread: [...checked.misread, ...checked.derived.filter(path => renamed.has(path))] }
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
  add({ misread }: Pick<ReadBack, 'misread'>): boolean {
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
  const unseenIn = (read: unknown) =>
    differences(stored, read).filter(
      each => each.read === undefined || !(isConverted(each.path) || isSameText(each) || isCoerced(each)),
    )
  // Matching items without an id is costly, and most schemas keep their order.
  return unseenIn(output).length === 0 ? [] : unseenIn(inOrderOf(stored, output))
}

/** For a difference between a stored value and its output in the stored order. */
export function isFilteredItem({ path, read }: Difference): boolean {
  return read === undefined && typeof path.at(-1) === 'number'
}

/** A schema may trim a text or change its case. Unlike a conversion, that does no harm when it is repeated. */
export function isSameText({ given, read }: Difference): boolean {
  return typeof given === 'string' && typeof read === 'string' && normalized(given) === normalized(read)
}
