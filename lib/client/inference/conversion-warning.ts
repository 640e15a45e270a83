/** Warns once that a schema gives another value than is stored, because an update then has to infer what to store. */
import type { Codec } from '../values/codec.js'
import { schemaPartsOf, withoutSchema } from '../values/schema.js'
import type { Warner } from '../values/warn-once.js'
import { convertedPart } from './conversions.js'
import { nameOfPart, type Path } from './differences.js'

const CONVERTS =
  'the schema gives another value than is stored. That is expected of a fallback or a derived field. If the schema ' +
  'converts, renames or filters, it needs a codec: an update or transaction has to infer what to store, so readers ' +
  'may get another value than its function has made, and filtered items may be deleted. Convert in a codec of ' +
  'makeCodec, and let the schema only check and fill in'
/** For a misread field that the comparison does not count, such as one that the function adds and the schema strips. */
export const MISREAD =
  'an update or transaction has stored a field that the schema converts or drops, so readers get another value than ' +
  'its function has made'

/** The keys of a record are new without end, and so are the schemas of a program that makes one for each call. */
const WARNINGS_MAX = 8

export class ConversionWarning {
  readonly #warner: Warner
  readonly #converting = new WeakSet<object>()
  readonly #warnedParts = new Set<string>()

  constructor(warner: Warner) {
    this.#warner = warner
  }

  /** The argument for `report`. Call it before a function can change `output`. */
  find(codec: Codec<unknown>, stored: unknown, output: unknown): Path | undefined {
    return this.#converting.has(schemaPartsOf(codec)!.schema) ? undefined : convertedPart(stored, output)
  }

  /** Warns once for each schema and name of a field. Returns whether the schema has had its warning. */
  report(codec: Codec<unknown>, path: string, part: Path | undefined): boolean {
    const { schema } = schemaPartsOf(codec)!
    if (this.#converting.has(schema)) return true
    if (part === undefined) return false
    this.#converting.add(schema)
    // The log gets no earlier step of a path, because those are often keys.
    const name = nameOfPart(part.filter(key => typeof key === 'string').slice(-1))
    if (this.#warnedParts.has(name) || this.#warnedParts.size >= WARNINGS_MAX) return true
    this.#warnedParts.add(name)
    this.#warner.warn(CONVERTS, { path, part: name })
    return true
  }

  /** As `report`, for new data that readers do not get as the function has made them. */
  reportWritten(codec: Codec<unknown>, path: string, bytes: Uint8Array, output: unknown): boolean {
    return this.report(codec, path, this.find(codec, withoutSchema(codec).decode(bytes), output))
  }
}
