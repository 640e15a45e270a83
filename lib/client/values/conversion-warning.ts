/**
 * Warns once that an update has to infer what to store, because its schema converts. The test of a schema costs
 * several reads. So it runs if the output differs from the stored value in a new field, and otherwise seldom.
 */
import type { Codec } from './codec.js'
import { convertedPart } from './conversions.js'
import { nameOfPart, type Path } from './differences.js'
import { isPlainObject } from './frozen.js'
import { schemaPartsOf, withoutSchema } from './schema.js'

export type Warn = (message: string, fields: Readonly<Record<string, unknown>>) => void

const CONVERTS =
  'the schema converts, renames or filters stored data, so an update or transaction has to infer what to store. ' +
  'Readers may get another value than its function has made, and filtered items may be deleted. Convert in a codec ' +
  'of makeCodec, and let the schema only check and fill in'
/** For a misread field that the test does not count, such as one that the function adds and the schema strips. */
export const MISREAD =
  'an update or transaction has stored a field that the schema converts or drops, so readers get another value than ' +
  'its function has made'

const TESTS_AT_FIRST = 3
/** The keys of a record are new without end, and so are the schemas of a program that makes one for each call. */
const EARLY_TESTS_MAX = { ofSchema: 12, inAll: 256 }
/** A prime, so that schemas which take turns are all tested. */
const TEST_EVERY = 251
const WARNINGS_MAX = 8
/** The ways in which an output differs from the stored value, as bits. */
const [ADDED, MISSING, CHANGED, SHORTER, WRITTEN] = [1, 2, 4, 8, 16]

/** Those bits for each name of a field, at any depth. */
export type DifferingFields = ReadonlyMap<string, number>

interface SchemaState {
  readonly tested: Map<string, number>
  earlyTests: number
  converts: boolean
}

export class ConversionWarning {
  readonly #warn: Warn
  readonly #bySchema = new WeakMap<object, SchemaState>()
  readonly #warnedParts = new Set<string>()
  #earlyTests = 0
  #laterUpdates = 0

  constructor(warn: Warn) {
    this.#warn = warn
  }

  /** For the value that a function has got. Returns whether the schema is known to convert. */
  check(codec: Codec<unknown>, path: string, stored: unknown, fields: DifferingFields): boolean {
    const { schema } = schemaPartsOf(codec)!
    const state = this.#bySchema.get(schema) ?? { tested: new Map(), earlyTests: 0, converts: false }
    this.#bySchema.set(schema, state)
    if (state.converts || fields.size === 0 || !this.#isDue(state, fields)) return state.converts
    const part = convertedPart(codec, stored)
    state.converts = part !== undefined
    if (part !== undefined) this.warn(path, part)
    return state.converts
  }

  /** Once for each name of a field. */
  warn(path: string, part: Path): void {
    const name = nameOfPart(lastNameIn(part))
    if (this.#warnedParts.has(name) || this.#warnedParts.size >= WARNINGS_MAX) return
    this.#warnedParts.add(name)
    this.#warn(CONVERTS, { path, part: name })
  }

  /** As `check`, for new data in which readers do not get this part as the function has made it. */
  checkWritten(codec: Codec<unknown>, path: string, bytes: Uint8Array, part: Path): boolean {
    return this.check(codec, path, withoutSchema(codec).decode(bytes), new Map([[lastNameIn(part).join(), WRITTEN]]))
  }

  /** A tested field is tested again, because the schema may convert only some of its values. */
  #isDue(state: SchemaState, fields: DifferingFields): boolean {
    const { tested, earlyTests } = state
    const isNew = ([name, ways]: [string, number]) => (ways & ~(tested.get(name) ?? 0)) !== 0
    const mayBeEarly = earlyTests < EARLY_TESTS_MAX.ofSchema && this.#earlyTests < EARLY_TESTS_MAX.inAll
    if (!mayBeEarly || (earlyTests >= TESTS_AT_FIRST && ![...fields].some(isNew)))
      return ++this.#laterUpdates % TEST_EVERY === 0
    state.earlyTests++
    this.#earlyTests++
    for (const [name, ways] of fields) tested.set(name, ways | (tested.get(name) ?? 0))
    return true
  }
}

/** The log gets no earlier step of a path, because those are often keys. */
function lastNameIn(part: Path): Path {
  return part.filter(key => typeof key === 'string').slice(-1)
}

export function differingFields(stored: unknown, output: unknown): DifferingFields {
  const fields = new Map<string, number>()
  const add = (name: string, way: number) => fields.set(name, way | (fields.get(name) ?? 0))
  const compare = (stored: unknown, output: unknown, name: string): void => {
    if (Array.isArray(stored) && Array.isArray(output)) {
      if (stored.length !== output.length) add(name, output.length < stored.length ? SHORTER : CHANGED)
      else
        for (let at = 0; at < stored.length; at++) if (stored[at] !== output[at]) compare(stored[at], output[at], name)
    } else if (isPlainObject(stored) && isPlainObject(output)) {
      for (const key in output) if (stored[key] !== output[key]) compare(stored[key], output[key], key)
      for (const key in stored) if (stored[key] !== output[key] && !Object.hasOwn(output, key)) add(key, MISSING)
    } else if (stored !== output) add(name, stored === undefined ? ADDED : CHANGED)
  }
  compare(stored, output, '')
  return fields
}
