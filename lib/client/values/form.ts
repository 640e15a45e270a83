/**
 * A value on its way to being stored, and the trials that show what a schema does with its parts. A schema has no
 * interface but `validate`, so a trial changes some parts, reads the whole value again, and compares the output.
 */
import { hasCode } from '../../model/errors.ts'
import { type Codec, invalidData } from './codec.ts'
import { isInstance, isObject, isSame, keysOf, partOf, setPart, tagOf, textOf } from './differences.ts'
import { fieldUses, type Uses } from './field-uses.ts'
import { orderOf } from './item-order.ts'
import { groupBy, type Merged, type Path } from './merge.ts'

/** A codec with a schema, and the codec of its stored form. */
export interface Codecs {
  readonly codec: Pick<Codec<unknown>, 'decode'>
  readonly plain: Codec<unknown>
  /** The output for a result of `plain`. Throws as `decode` does. */
  readonly check: (input: unknown) => unknown
  /** Its library makes a new object of the declared fields. Others, such as arktype, may pass on their input. */
  readonly copiesObjects: boolean
  /** No update will read the value. So a field whose output cannot be stored keeps its input. @default false */
  readonly isFinal?: boolean
}
/** A record has any number of names, and each trial reads the whole value. Further ones count as fallbacks. */
export const TRIED_NAMES_MAX = 16
/** An object that gets more new names counts as a record whose keys the schema tidies. */
const FIELDS_MAX = 100

/** The data of a write, and what readers get. */
export interface Stored {
  readonly bytes: Uint8Array
  readonly value: unknown
}

/** A part that the form lacks, or that is read as something else than was written. */
export interface Mismatch {
  /** The object or list of the form that has the part. */
  readonly holder: object
  readonly key: unknown
  readonly path: Path
  readonly stored: unknown
  readonly made: unknown
  readonly read: unknown
  /** The object of the written value that has the part. */
  readonly parent: unknown
  /** The object of the output that has the part. */
  readonly output: unknown
  readonly isTouched: boolean
}

/** If a field gives the same output for this and for null as for its own value, the schema does not read it. */
export const NONSENSE = [{ nonsense: [] }]

/** A value to store, which is changed step by step towards the schema's output. */
export class Form {
  holder: [unknown]
  readonly codecs: Codecs
  /** Undefined after a change. */
  #uses: Map<unknown, Uses> | undefined

  constructor(codecs: Codecs, holder: [unknown]) {
    this.codecs = codecs
    this.holder = holder
  }

  read(): Stored {
    const bytes = this.codecs.plain.encode(this.holder[0])
    return { bytes, value: this.codecs.codec.decode(bytes) }
  }

  /** Whether the fields of that name would be read as something else if their output were stored. */
  converts(name: string, value: unknown): boolean {
    const parts = this.mismatches(this.holder, value, undefined).filter(
      ({ path, stored, read }) =>
        tagOf(stored) === tagOf(read) && `${path.findLast(key => typeof key !== 'number') ?? ''}` === name,
    )
    return this.try(parts, ({ read }) => read) !== 'same'
  }

  /** @param touched undefined for a `set`, which writes every part */
  mismatches(made: readonly unknown[], value: unknown, touched: Merged['touched'] | undefined): Mismatch[] {
    const found: Mismatch[] = []
    const path: unknown[] = []
    const visit = (
      holder: object,
      key: unknown,
      parent: unknown,
      madeKey: unknown,
      output: unknown,
      readKey = madeKey,
    ): void => {
      const [stored, made, read] = [partOf(holder, key), partOf(parent, madeKey), partOf(output, readKey)]
      if (made === read && (stored !== undefined || read === undefined)) return
      path.push(key)
      const isTouched = touched === undefined || touched.get(parent)?.has(madeKey) === true
      const add = (read: unknown) =>
        found.push({ holder, key, path: path.slice(1), stored, made, read, parent, output, isTouched })
      const isList = Array.isArray(stored) && Array.isArray(made) && Array.isArray(read) && made.length === read.length
      const hasObjects = isList && made.some(item => keysOf(item) ?? Array.isArray(item))
      const inForm =
        hasObjects && (touched === undefined || touched.has(made) ? [...made.keys()] : orderOf(stored, made))
      if (inForm) {
        const order = orderOf(made, read)!
        order.forEach((from, at) => void visit(stored, inForm[from], made, from, read, at))
        if (isTouched && order.some((from, at) => from !== at))
          add(order.map(from => stored[inForm[from]!]).concat(stored.slice(order.length)))
      } else if (keysOf(stored) && keysOf(made) && keysOf(read) && !isInstance(read)) {
        for (const name of keysOf(made)!) visit(stored as object, name, made, name, read)
        for (const name of keysOf(read)!)
          if (partOf(made, name) === undefined) visit(stored as object, name, made, name, read)
      } else if (stored === undefined || !isSame(made, read)) add(read)
      path.pop()
    }
    visit(this.holder, 0, made, 0, [value])
    return found
  }

  /** Whether the schema ignores these parts of its input, as it does with a field that it derives or strips. */
  ignores(group: readonly Mismatch[]): boolean {
    const { path, stored } = group[0]!
    if (path.length === 0) return false
    const isRead = this.#reads(group)
    if (isRead !== undefined) return !isRead
    const outcome = this.try(group, () => NONSENSE)
    if (outcome === 'same') return stored === undefined || this.try(group, () => null) === 'same'
    // A strict object refuses each field that it does not know.
    if (
      outcome === 'invalid' &&
      stored === undefined &&
      this.try(group, ({ read, made }) => read ?? made) === 'invalid'
    )
      return tagOf(group[0]!.read) !== 'Date'
    return false
  }

  /**
   * Whether the schema reads these fields, by the names that it asks for. A trial would reach the application's
   * `.catch`. Undefined where names cannot tell: in a union, in a copy of all fields, and beside a possible fallback.
   */
  #reads(group: readonly Mismatch[]): boolean | undefined {
    this.#uses ??= fieldUses(this.holder[0], this.codecs.check)
    let isUnread = true
    for (const { holder, key, stored, output, isTouched } of group) {
      const uses = this.#uses.get(holder)
      if (uses === undefined) return undefined
      if (!uses.asked.has(key)) {
        // The schema may pass a stored field on without asking for it.
        isUnread &&= !uses.isListed && stored === undefined
        continue
      }
      if (stored !== undefined) return group.every(each => isTidied(each.stored, each.read)) || undefined
      // A field that the output lacks may be that of another case. An untouched object may have a fallback as a whole.
      const isPassedOn = (name: unknown): boolean => {
        const [input, result] = [partOf(holder, name), partOf(output, name)]
        if (input === undefined || result === undefined) return input === undefined
        return isTouched || isObject(result) || isTidied(input, result)
      }
      const isUnion = this.codecs.copiesObjects && uses.earlier > 0
      return (!isUnion && uses.names.every(isPassedOn)) || undefined
    }
    return isUnread ? false : undefined
  }

  /** How the output compares with the present one if these parts have other values. It leaves the form as it is. */
  try(
    parts: readonly Mismatch[],
    partFor: (part: Mismatch) => unknown,
    present = this.output(),
    onSame?: (written: Stored) => void,
  ): 'same' | 'other' | 'invalid' | 'throws' {
    const former = new Map(parts.map(each => [each, partOf(each.holder, each.key)]))
    const uses = this.#uses
    this.put(parts, partFor)
    const written = this.attempt()
    this.put(parts, each => former.get(each))
    this.#uses = uses
    if ('error' in written) return written.isThrown ? 'throws' : 'invalid'
    // A part that comes from the clock or from chance differs without any change too.
    if (!isSame(written.value, present) && !isSameWhereSteady(written.value, present, this.output())) return 'other'
    onSame?.(written)
    return 'same'
  }

  put(parts: readonly Mismatch[], partFor: (part: Mismatch) => unknown): void {
    this.#uses = undefined
    for (const each of parts) setPart(each.holder, each.key, partFor(each))
  }

  output(): unknown {
    return (this.attempt() as Partial<Stored>).value
  }

  takes(value: unknown): boolean {
    return !('error' in new Form(this.codecs, [value]).attempt())
  }

  attempt(): Stored | { readonly error: unknown; readonly isThrown: boolean } {
    let bytes: Uint8Array | undefined
    try {
      bytes = this.codecs.plain.encode(this.holder[0])
      return { bytes, value: this.codecs.codec.decode(bytes) }
    } catch (error) {
      return { error, isThrown: bytes !== undefined && !hasCode(error, 'INVALID_DATA') }
    }
  }
}

/** The parts that a schema most likely treats alike, so that the number of trials does not grow with a list. */
export function groupsOf(parts: readonly Mismatch[]): Mismatch[][] {
  const added = new Map<object, number>()
  for (const { holder, stored } of parts) if (stored === undefined) added.set(holder, (added.get(holder) ?? 0) + 1)
  const nameOf = ({ holder, key, stored, made, read, isTouched }: Mismatch): string => {
    const isReplaced = stored !== undefined && read !== undefined && isTouched
    const isItem = typeof key === 'number' || (added.get(holder) ?? 0) > FIELDS_MAX
    return `${isReplaced || isItem ? '' : String(key)} ${isTouched} ${[stored, made, read].map(tagOf)}`
  }
  return [...groupBy(parts, nameOf).values()]
}

/** Whether they differ only as after trimming, coercing, sorting, or a change of case. */
function isTidied(input: unknown, output: unknown): boolean {
  const tidy = (value: unknown): string => {
    if (Array.isArray(value)) return textOf([...new Set(value.map(tidy))].sort())
    return (isObject(value) ? textOf(value) : String(value)).trim().toLowerCase()
  }
  return tidy(input) === tidy(output)
}

/** Compares `value` with `first`, except where `first` and `second` differ. */
function isSameWhereSteady(value: unknown, first: unknown, second: unknown): boolean {
  if (isSame(value, first)) return true
  const keysIn = (each: unknown) => (Array.isArray(each) ? [...each.keys()] : keysOf(each))
  const [own, keys] = [keysIn(value), keysIn(first)]
  if (own === undefined || keys === undefined) return value !== undefined && !isSame(first, second)
  return (
    own.length === keys.length &&
    keys.every(key => isSameWhereSteady(partOf(value, key), partOf(first, key), partOf(second, key)))
  )
}

/** False if it has an object of a class, whose stored form may lack its content although it looks the same. */
export function isData(value: unknown): boolean {
  if (!isObject(value)) return value !== undefined && typeof value !== 'function'
  const tag = tagOf(value)
  if (tag === 'Array' || tag === 'Set') return [...(value as Iterable<unknown>)].every(isData)
  return tag === 'Date' || (!isInstance(value) && (keysOf(value)?.every(key => isData(partOf(value, key))) ?? false))
}

export function refusal({ path }: Mismatch, message: string): Error {
  return invalidData([{ path: path as PropertyKey[], message }])
}
