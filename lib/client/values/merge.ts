/**
 * Applies a change of a schema's output to the stored value, in linear time.
 *
 * - An untouched part keeps its stored form, and an object keeps the fields that the schema hides.
 * - An object is a former one if it is that object, is in its field, or has its `id` or its content.
 * - If that does not tell where a hidden part belongs, the change is refused.
 */
import { invalidData } from './codec.ts'
import { isInstance, isMap, isObject, isSame, keysOf, partOf, setPart, tagOf, textOf } from './differences.ts'
import { orderOf } from './item-order.ts'

const HIDDEN =
  'this change could lose or mix up stored items or fields that the schema hides. Change or move the objects ' +
  'themselves, keep an id in each, or use set without a get before it'

export type Path = readonly unknown[]

/** A part of the former value: as it is stored, and as the schema gives it. */
export interface Former {
  readonly stored: unknown
  readonly before: unknown
}

/** A changed copy of `former`, or a new object. */
interface Copy {
  readonly made: object
  readonly former: Former | undefined
}

export class Merge {
  /** By each object of the new value, the keys of its changed, new and removed parts. */
  readonly touched = new Map<unknown, Set<unknown>>()
  readonly #origins: ReadonlyMap<unknown, Former>
  readonly #isConverted: (name: string) => boolean
  readonly #path: unknown[] = []
  /** The stored objects that have a successor, and how it was found. */
  readonly #used = new Map<unknown, 'identity' | 'place'>()
  readonly #removed: Former[] = []
  readonly #created: { readonly made: object; readonly path: Path; readonly isOutermost: boolean }[] = []
  #createdDepth = 0

  private constructor(origins: ReadonlyMap<unknown, Former>, isConverted: (name: string) => boolean) {
    this.#isConverted = isConverted
    this.#origins = origins
  }

  /**
   * The form to store, without the untouched defaults that are not stored yet. Throws INVALID_DATA.
   *
   * @param origins by the objects that the function has got
   * @param isConverted whether the schema converts the fields of that name, and does not just replace their value
   */
  static of(
    origins: ReadonlyMap<unknown, Former>,
    isConverted: (name: string) => boolean,
    former: Former,
    made: object,
  ): Merged {
    const merge = new Merge(origins, isConverted)
    const form = merge.#part(former, made) as object
    const moved = merge.#movedCopies()
    return moved.size > 0
      ? Merge.of(new Map([...origins, ...moved]), isConverted, former, made)
      : { form, touched: merge.touched }
  }

  /** Returns `stored` itself for an untouched part. */
  #part(inPlace: Former | undefined, made: unknown): unknown {
    if (!isObject(made)) return inPlace !== undefined && Object.is(inPlace.before, made) ? inPlace.stored : made
    const origin = this.#origins.get(made)
    const former = origin ?? (this.#path.length > 1 && hasOtherId(inPlace?.before, made) ? undefined : inPlace)
    if (inPlace !== undefined && inPlace.stored !== former?.stored) this.#removed.push(inPlace)
    if (former !== undefined) this.#use(former, origin === undefined ? 'place' : 'identity')
    const keys = keysOf(made)
    const tag = tagOf(made)
    const isAlike = tagOf(former?.before) === tag && (former!.stored === undefined || tagOf(former!.stored) === tag)
    if (!isAlike || (keys === undefined && tag !== 'Array')) {
      // Another object of a class may differ in its private fields.
      const isComparable = origin !== undefined || keys !== undefined || !isInstance(made)
      if (former !== undefined && isComparable && isSame(former.before, made)) return former.stored
      // Its stored form has another type, as the record behind a `Map` has.
      if (isObject(former?.stored) && isObject(former.before) && tagOf(former.stored) !== tagOf(former.before))
        return made
    }
    if (Array.isArray(made)) return this.#list(isAlike ? former : undefined, made)
    if (keys === undefined) return made
    if (isAlike) return this.#object(former, made, keys)
    this.#created.push({ made, path: [...this.#path], isOutermost: this.#createdDepth++ === 0 })
    const form = this.#object(undefined, made, keys)
    this.#createdDepth--
    return form
  }

  #object(former: Former | undefined, made: object, keys: readonly unknown[]): unknown {
    const { stored, before } = former ?? {}
    const form = isMap(made) ? new Map() : {}
    const known = keysOf(before) ?? []
    const copies: Copy[] = []
    const removedBefore = this.#removed.length
    let isKept = former !== undefined && known.length === keys.length
    for (let at = 0; at < keys.length; at++) {
      const key = keys[at]
      const [part, field] = [partOf(made, key), { stored: partOf(stored, key), before: partOf(before, key) }]
      const merged = this.#child(made, key, field.before === undefined ? undefined : field, part, copies)
      if (merged !== undefined) setPart(form, key, merged)
      isKept &&= known[at] === key
    }
    if (isKept && !this.touched.has(made)) return stored
    for (const key of known) {
      if (partOf(made, key) !== undefined) continue
      this.#touch(made, key)
      this.#removed.push({ stored: partOf(stored, key), before: partOf(before, key) })
    }
    for (const key of keysOf(stored) ?? [])
      if (partOf(before, key) === undefined && partOf(made, key) === undefined) setPart(form, key, partOf(stored, key))
    this.#checkCopies(copies, this.#removed.slice(removedBefore), true)
    return form
  }

  #list(former: Former | undefined, made: readonly unknown[]): unknown {
    const { items, hidden } = (former && itemsOf(former)) ?? { items: [], hidden: [] }
    if (former !== undefined && items.length !== (former.before as unknown[]).length) {
      if (isSame(former.before, made)) return former.stored
      if ((former.stored as unknown[]).some(isObject)) throw this.#refusal()
    }
    const { formers, left } = this.#match(items, made)
    const copies: Copy[] = []
    const form = made.map((item, at) => this.#child(made, at, formers[at], item, copies, items[at]))
    const keepsIds = made.every((item, at) => !hasOtherId(items[at]?.before, item))
    this.#checkCopies(copies, left, keepsIds)
    for (const each of left) this.#removed.push(each)
    if (former !== undefined && made.length === items.length && !this.touched.has(made)) return former.stored
    this.#touch(made, 'length')
    // An item of a default list has no stored form.
    return form.map((item, at) => (item === undefined ? made[at] : item)).concat(hidden)
  }

  /** @param there what was at this key, if that is not `former` */
  #child(holder: object, key: unknown, former: Former | undefined, made: unknown, copies: Copy[], there = former) {
    this.#path.push(key)
    const form = this.#part(former, made)
    this.#path.pop()
    if (there === undefined || form !== there.stored) this.#touch(holder, key)
    if (form !== former?.stored && keysOf(made) && !this.#origins.has(made))
      copies.push({ made: made as object, former })
    return form
  }

  /** The former item of each new one, and those that are left. */
  #match(items: readonly Former[], made: readonly unknown[]) {
    const formers = made.map(item => (isObject(item) ? this.#origins.get(item) : undefined))
    const taken = new Set(formers.map(former => former?.stored))
    const left = new Set(items.filter(({ stored }) => !isObject(stored) || !taken.has(stored)))
    const matchBy = (textOf: (item: unknown) => string | undefined, mustBeUnique: boolean): void => {
      if (!formers.includes(undefined)) return
      const groups = groupBy([...left].reverse(), ({ before }) => textOf(before))
      const used = new Set<Former[]>()
      made.forEach((item, at) => {
        const group = formers[at] ? undefined : groups.get(textOf(item))
        if (group === undefined || group.length === 0 || (mustBeUnique && group.length > 1)) return
        formers[at] = group.pop()!
        left.delete(formers[at])
        used.add(group)
      })
      // Of several items that look the same, only some remain.
      for (const group of used)
        if (group.some(each => isObject(each.stored) && this.#hides(each))) throw this.#refusal()
    }
    matchBy(idOf, true)
    matchBy(textOf, false)
    // Any of the others serves, if they hide nothing. It has the stored form of converted fields, and tells defaults.
    const isPlainCopy = (item: unknown) => keysOf(item) !== undefined && idOf(item) === undefined
    const rest = [...left].filter(({ before }) => isPlainCopy(before))
    if (formers.includes(undefined) && !rest.some(each => this.#hides(each))) {
      const converted = new Set(rest.flatMap(convertedKeys))
      const convertedIn = (item: unknown) =>
        keysOf(item)!.flatMap(key => (converted.has(key) ? textOf([key, partOf(item, key)]) : []))
      matchBy(item => (isPlainCopy(item) ? `${convertedIn(item).sort()}` : undefined), false)
      matchBy(item => (isPlainCopy(item) ? '' : undefined), false)
    }
    return { formers, left: [...left] }
  }

  /**
   * Refuses a copy with the content of a sibling, as after renumbering. It may be either of the two.
   *
   * @param keepsPlaces each id or key is where it was, so it may be only a position
   */
  #checkCopies(copies: readonly Copy[], removed: readonly Former[], keepsPlaces: boolean): void {
    const suspects = copies.filter(({ made, former }) => former !== undefined || idOf(made) !== undefined)
    const formers = [...copies.flatMap(({ former }) => former ?? []), ...removed]
    if (suspects.length === 0 || (formers.length < 2 && copies[0]!.former) || !formers.some(each => this.#hides(each)))
      return
    const byContent = groupBy(formers, ({ before }) => textOf(before, 'id'))
    const areSameSiblings = removed.length === 0 && copies.every(({ former }) => former)
    const gone = new Set(removed)
    const mixed = suspects.filter(({ made, former }) => {
      const alike = byContent.get(textOf(made, 'id'))?.[0]
      if (alike === undefined || (former && textOf(former.before, 'id') === textOf(made, 'id'))) return false
      if (idOf(made) !== undefined && idOf(made) === idOf(alike.before)) return false
      if (!keepsPlaces && !areSameSiblings && (former !== undefined || !gone.has(alike))) return false
      return this.#hides(alike) || (former !== undefined && this.#hides(former))
    })
    // If no sibling has come or gone, only a new order of all can explain it.
    if (mixed.length >= (areSameSiblings ? copies.length : 1)) throw this.#refusal()
  }

  /** Finds the copies of removed objects elsewhere in the value. */
  #movedCopies(): Map<unknown, Former> {
    const moved = new Map<unknown, Former>()
    if (this.#created.length === 0) return moved
    const lost = this.#removed
      .flatMap(former => (Array.isArray(former.before) ? (itemsOf(former)?.items ?? []) : former))
      .filter(former => keysOf(former.before) && this.#hides(former, this.#used))
    const nameOf = (value: unknown) => idOf(value) ?? textOf(value)
    const byName = groupBy(lost, ({ before }) => nameOf(before))
    const fields = new Set(lost.flatMap(({ before }) => keysOf(before)!))
    let doubtful: Path | undefined
    for (const { made, path, isOutermost } of lost.length > 0 ? this.#created : []) {
      const [former, other] = byName.get(nameOf(made)) ?? []
      // Another kind of object may have the same id.
      const isCopy = former && !other && keysOf(former.before)!.every(key => partOf(made, key) !== undefined)
      if (isCopy && !this.#origins.has(made)) moved.set(made, former)
      else if (former || (isOutermost && idOf(made) === undefined && keysOf(made)!.some(key => fields.has(key))))
        doubtful ??= path
    }
    if (doubtful !== undefined && moved.size === 0) throw this.#refusal(doubtful)
    return moved
  }

  /**
   * Whether the output lacks a stored part, or has a fallback in its place.
   *
   * @param kept stored objects that do not count
   */
  #hides({ stored, before }: Former, kept?: ReadonlyMap<unknown, unknown>, name = ''): boolean {
    if (stored === before || stored === undefined || stored === null || kept?.has(stored)) return false
    if (before === undefined) return true
    if (Array.isArray(stored) && Array.isArray(before)) {
      const found = itemsOf({ stored, before })
      return found === undefined || found.hidden.length > 0 || found.items.some(item => this.#hides(item, kept, name))
    }
    const keys = keysOf(before) && keysOf(stored)
    if (keys)
      return keys.some(key => this.#hides({ stored: partOf(stored, key), before: partOf(before, key) }, kept, `${key}`))
    const tidy = (value: unknown) => (typeof value === 'string' ? value.trim().toLowerCase() : value)
    return tagOf(stored) === tagOf(before) && !isSame(tidy(stored), tidy(before)) && !this.#isConverted(name)
  }

  #use(former: Former, how: 'identity' | 'place'): void {
    if (!isObject(former.stored)) return
    // It has moved, and the object in its place may be a copy or a new one.
    const isTwice = (this.#used.get(former.stored) ?? how) !== how
    if (isTwice && keysOf(former.before) && idOf(former.before) === undefined && this.#hides(former))
      throw this.#refusal()
    this.#used.set(former.stored, how)
  }

  #touch(holder: object, key: unknown): void {
    this.touched.getOrInsertComputed(holder, () => new Set()).add(key)
  }

  #refusal(path: Path = this.#path): Error {
    return invalidData([{ path: path.slice(1) as PropertyKey[], message: HIDDEN }])
  }
}

export interface Merged {
  readonly form: object
  readonly touched: Merge['touched']
}

/** The items of a former list, and the stored ones that the schema filters out. Undefined if they are not found. */
export function itemsOf({ stored, before }: Former): { items: Former[]; hidden: unknown[] } | undefined {
  if (!Array.isArray(before)) return undefined
  if (stored === undefined) return { items: before.map(item => ({ stored, before: item })), hidden: [] }
  const order = Array.isArray(stored) ? orderOf(stored, before) : undefined
  if (order === undefined) return undefined
  const list = stored as unknown[]
  const shown = list.length > order.length ? new Set(order) : undefined
  const items = order.map((from, at) => ({ stored: list[from], before: before[at] }))
  return { items, hidden: shown ? list.filter((_, at) => !shown.has(at)) : [] }
}

function convertedKeys({ stored, before }: Former): unknown[] {
  return keysOf(stored)?.filter(key => !isSame(partOf(stored, key), partOf(before, key))) ?? []
}

function idOf(value: unknown): string | undefined {
  const id = partOf(value, 'id')
  return id === undefined ? undefined : textOf(id)
}

function hasOtherId(before: unknown, made: unknown): boolean {
  const [own, other] = [partOf(before, 'id'), partOf(made, 'id')]
  return own !== undefined && other !== undefined && !isSame(own, other)
}

/** Leaves out the values without a name. */
export function groupBy<T>(values: Iterable<T>, nameOf: (value: T) => string | undefined): Map<unknown, T[]> {
  const groups = new Map<unknown, T[]>()
  for (const value of values) {
    const name = nameOf(value)
    if (name !== undefined) groups.getOrInsert(name, []).push(value)
  }
  return groups
}
