/**
 * The ways to store what a function has made from a shared value. The first that is read back as it was made wins.
 * 1. That value itself, if the schema has changed nothing in the former one: `{ free: 8 }`.
 * 2. A merge that knows list items by `id`: `{ ...show, free: 8 }` keeps the stored `card` of that show.
 * 3. A merge that knows only the same objects and equal values: a changed copy of a migrated item is written whole.
 * 4. A merge that knows no items: a sorted list with converted keys. 5. The value itself, without unknown fields.
 * A failed merge is tried again, adapted to another variant of a union, and with the stored forms of misread fields.
 * This list is closed. A schema that needs a further way needs a codec, and its case is a row in the manual's limits.
 */
import { hasCode, ZooKeeperError } from '../../model/errors.js'
import { type Codec, json } from '../values/codec.js'
import { withoutSchema } from '../values/schema.js'
import {
  type Description,
  type Difference,
  describe,
  differences,
  isSameJson,
  nameOfPart,
  type Part,
  type Path,
  partAt,
  withoutParts,
} from './differences.js'
import { inOrderOf } from './item-order.js'
import {
  type EncodingFacts,
  MisreadFields,
  outputOf,
  type ReadBack,
  readBack,
  refused,
  unseenParts,
  withRenamed,
} from './read-back.js'
import { droppedOf, type Former, givenParts, MATCHINGS, StoredForm } from './stored-form.js'

/** The data of a znode, and what its readers get. */
export interface Encoded extends EncodingFacts {
  readonly bytes: Uint8Array
  readonly value: unknown
}

interface Format {
  encode(path: string, input: unknown, made?: unknown): Encoded
  withDefaults(path: string, encoded: Encoded, parts: readonly Part[]): Encoded | undefined
}

type Merge = Pick<StoredForm, 'value' | 'removed' | 'otherNames' | 'dropped'> &
  Partial<Pick<StoredForm, 'leftOut' | 'mayBeRenumbered'>>

interface Candidate extends ReadBack {
  readonly form?: Merge | undefined
}

/** A former value in which the schema has converted, added and dropped nothing. It seldom needs a merge. */
export class Verbatim implements Former {
  readonly stored: unknown
  readonly #readAgain: () => unknown

  constructor(stored: unknown, readAgain: () => unknown) {
    this.stored = stored
    this.#readAgain = readAgain
  }

  get before(): Description {
    return describe(this.#readAgain())
  }
}

export class Candidates {
  readonly #format: Format
  readonly #codec: Codec<unknown>
  readonly #path: string
  readonly #made: unknown

  constructor(format: Format, codec: Codec<unknown>, path: string, made: unknown) {
    this.#format = format
    this.#codec = codec
    this.#path = path
    this.#made = made
  }

  /** Those that keep the most of the stored form come first. */
  *from(source: Former): Iterable<Candidate> {
    const made = this.#made
    const { stored } = source
    // For an unchanged value, the merge keeps the stored order of fields, and so the bytes.
    const isReordered = () => isSameJson(made, stored) && JSON.stringify(made) !== JSON.stringify(stored)
    if (source instanceof Verbatim && !(withoutSchema(this.#codec) === json && isReordered()))
      yield this.#check(() => this.#format.encode(this.#path, made))
    const [former, described, misread] = [{ stored, before: source.before }, describe(made), new MisreadFields()]
    for (const matching of MATCHINGS)
      for (let mayImprove = true; mayImprove; ) {
        const form = new StoredForm(former, described, matching, misread)
        const merged = yield* this.#variants(former, form, matching !== 'id')
        mayImprove = misread.add(merged) && form.hasNewParts
      }
    const dropped = droppedOf(unseenParts(stored, former.before.value, at => misread.has(at)))
    yield* this.#variants(former, { value: made, removed: [], otherNames: [], dropped }, true)
  }

  /** A merge as it is, and then adapted. Returns the first of them. */
  *#variants(former: Former, form: Merge, isLate: boolean): Generator<Candidate, ReadBack> {
    const merged = this.#check(() => this.#format.encode(this.#path, form.value, this.#made), form)
    // A value that is too large must not become smaller by losing its unknown fields.
    if (merged.invalid && !isLate && !hasCode(merged.invalid, 'INVALID_DATA')) throw merged.invalid
    const completed = (each: Candidate): Candidate =>
      each.derived?.length && form.dropped ? withRenamed(each, this.#codec, former.stored) : each
    yield completed(merged)
    if (!merged.invalid) yield completed(this.#check(() => this.#adapted(former, merged), form))
    return merged
  }

  #check(encode: () => Encoded, form?: Merge): Candidate {
    const made = this.#made
    try {
      const encoded = encode()
      const back = readBack(this.#codec, this.#path, made, encoded.bytes, encoded)
      // The field of a default object may have another default of its own, and then looks derived.
      const lost = back.derived?.filter(at => form?.leftOut?.has(nameOfPart(at))) ?? []
      const wrong = [...lost, ...(form?.removed.length ? this.#revivedIn(encoded, form) : [])]
      return { ...back, form, ...(wrong[0] && { misread: [...back.misread, ...wrong], isWritable: false }) }
    } catch (error) {
      if (!(error instanceof ZooKeeperError)) throw error
      return refused(error)
    }
  }

  /** The removed fields that readers get from a stored field with another name. */
  #revivedIn({ bytes, value }: Encoded, { removed, otherNames }: Merge): Path[] {
    const output = outputOf(this.#codec, withoutParts(withoutSchema(this.#codec).decode(bytes), otherNames))
    const [read, unmerged] = [value, output].map(each => inOrderOf(this.#made, each))
    // If the schema requires one of those names, a field that was stored under its own has got its default.
    const paths = removed.filter(({ wasStored }) => output !== undefined || !wasStored).map(({ path }) => path)
    return paths.filter(at => differences(partAt(read, at), partAt(unmerged, at)).length > 0)
  }

  /** Another variant of a union has other fields, and other defaults. A stored field may also be a derived one. */
  #adapted(former: Former, merged: Encoded): Encoded {
    const made = this.#made
    const stored = withoutSchema(this.#codec).decode(merged.bytes)
    const read = inOrderOf(made, merged.value, merged.value, stored)
    const isStored = (part: Part): boolean => partAt(stored, part.path) !== undefined
    const givenAs = givenParts(former)
    const isLeftOver = ({ path, given, read }: Difference): boolean => {
      const part = typeof path.at(-1) === 'string' ? givenAs(path, given) : undefined
      return part !== undefined && (read === undefined || isSameJson(given, part.stored))
    }
    const changed = differences(made, read)
    // In a tuple, the stored form of one position may not fit another.
    const own = changed.filter(each => !isStored(each) || typeof each.path.at(-1) === 'number')
    const added = differences(read, made).filter(({ read }) => read === undefined)
    const unseen = [...added, ...changed.filter(isLeftOver)].filter(isStored).map(({ path }) => path)
    const cleaned = unseen.length > 0 ? this.#format.encode(this.#path, withoutParts(stored, unseen)) : merged
    return this.#format.withDefaults(this.#path, cleaned, own) ?? cleaned
  }
}
