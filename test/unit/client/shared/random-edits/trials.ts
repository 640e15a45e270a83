/**
 * Writes a random edit with an older schema, and compares what both schemas then read with a model.
 * The model applies the same edit in place to the output of each schema.
 */
import { createHash } from 'node:crypto'
import { inspect, isDeepStrictEqual } from 'node:util'
import type * as Main from '../../../../../lib/index.js'
import type * as Testing from '../../../../../lib/testing/index.js'
import { randomEdit, STYLES } from './edits.js'
import {
  asRead,
  checkingShape,
  converts,
  type Draw,
  randomShape,
  randomStored,
  type Shape,
  schemaOf,
  twoWayCodec,
  twoWayShape,
  type Value,
} from './schemas.js'

export type Library = Pick<typeof Main, 'json' | 'sharedValue' | 'text' | 'withSchema'> &
  Pick<typeof Testing, 'openEnsemble'>
export const CALLS = ['shared update', 'shared transact', 'plain update', 'plain transact'] as const
type Call = (typeof CALLS)[number]

export interface Trial {
  readonly call: Call
  /** `dropped` and `converted` come with their warning. Without it, they are `wrong`. */
  readonly outcome: 'right' | 'dropped' | 'converted' | 'refused' | 'wrong'
  /** The function has changed an item without an `id`. */
  readonly lacksId: boolean
  readonly isAllowed: boolean
  readonly warnings: string
  /** Whether the schema converts, and whether it does so with a field that is stored. */
  readonly converts: boolean
  readonly convertsStored: boolean
  /** The schema's fallback replaces a stored value. */
  readonly fallsBack: boolean
  /** The text of the znode after the call. */
  readonly bytes: string
  readonly report: () => string
}

/** `checking` has no conversion, and an `id` in each item. With `two-way`, a codec converts. */
export type Kind = 'any' | 'checking' | 'two-way'
const SHAPES = { any: (shape: Shape) => shape, checking: checkingShape, 'two-way': twoWayShape }

/** Sixteen trials share a schema: one for each call and style. Each has its own value and edit. */
export async function trialsOf(library: Library, seed: number, kind: Kind = 'any'): Promise<Trial[]> {
  let draws = 0
  const draw: Draw = bound => createHash('sha256').update(`${seed} ${draws++}`).digest().readUInt32BE() % bound
  const shape = SHAPES[kind](randomShape(draw))
  const [older, newer] = [schemaOf(shape, 'older'), schemaOf(shape, 'newer')]
  const trials: Trial[] = []
  await using writer = await openWriter(library, kind === 'two-way' ? { codec: twoWayCodec(shape) } : { schema: older })
  for (const call of CALLS)
    for (const [style, apply] of Object.entries(STYLES)) {
      const stored = JSON.parse(JSON.stringify(randomStored(shape, draw)))
      const edit = randomEdit(shape, older.parse(stored), draw)
      const { bytes, written, error, warnings } = await writer.write(call, stored, value => apply(value, edit.steps))
      const [own, all] = [older, newer].map(schema => asRead(shape, STYLES.mutation(schema.parse(stored), edit.steps)))
      const outcomeOf = (): Trial['outcome'] => {
        if (error)
          return /^(INVALID_DATA|CODEC_ERROR)/.test(error) && isDeepStrictEqual(written, stored) ? 'refused' : 'wrong'
        if (!hasOnlyLost(all, newer.parse(written))) return 'wrong'
        if (!isDeepStrictEqual(older.parse(written), own)) return /converts/.test(warnings) ? 'converted' : 'wrong'
        if (isDeepStrictEqual(newer.parse(written), all)) return 'right'
        return /does not know/.test(warnings) ? 'dropped' : 'wrong'
      }
      const outcome = outcomeOf()
      const isAllowed = {
        right: true,
        dropped: call.startsWith('plain') || (edit.lacksId && style !== 'mutation'),
        converted: edit.needsInput && call !== 'shared update' && keepsConverted(own, older.parse(written), stored),
        refused: edit.needsInput,
        wrong: false,
      }[outcome]
      const steps = edit.steps.map(({ path, name }) => `${path.join('.')}: ${name}`)
      const facts = { seed, call, style, outcome, shape, stored, steps, written, error, warnings }
      trials.push({
        call,
        outcome,
        lacksId: edit.lacksId,
        isAllowed,
        warnings,
        converts: converts(shape),
        convertsStored: /"(hold|wait|port|tags)"/.test(JSON.stringify(stored)),
        fallsBack: /"state":"s/.test(JSON.stringify(stored)),
        bytes,
        report: () => inspect(facts, { depth: null, breakLength: 120 }),
      })
    }
  return trials
}

/** No object has a field of the newer schema from another object. */
function hasOnlyLost(expected: Value, read: Value): boolean {
  if (expected === undefined || read === undefined) return expected === read
  if (Array.isArray(expected)) return expected.every((item, at) => hasOnlyLost(item, read[at]))
  const isOwn = [expected.card, undefined].includes(read.card) && [expected.state, 'new'].includes(read.state)
  return isOwn && hasOnlyLost(expected.inner, read.inner)
}

/** Beside a changed or new value that is converted again, the former objects keep their untouched ones. */
function keepsConverted(expected: Value, read: Value, stored: Value): boolean {
  if (expected === undefined || read === undefined) return expected === read
  if (Array.isArray(expected)) return expected.every((item, at) => keepsConverted(item, read[at], stored))
  const isFormer = JSON.stringify(stored).includes(`${expected.id ?? expected.name ?? expected.count}`)
  const isKept = read.wait === expected.wait && [read.hold, 9000].includes(expected.hold)
  return (isKept || !isFormer) && keepsConverted(expected.inner, read.inner, stored)
}

async function openWriter(
  { json, openEnsemble, sharedValue, text, withSchema }: Library,
  options: { readonly schema: ReturnType<typeof schemaOf> } | { readonly codec: Main.Codec<Value> },
) {
  const lines: string[] = []
  const ignore = () => undefined
  const logger = { debug: ignore, info: ignore, error: ignore, warn: (line: string) => lines.push(line) }
  const ensemble = await openEnsemble(1, { logger: () => logger })
  let zk = await ensemble.client(1, { codec: json })
  const send = async (call: Call, change: (value: Value) => Value) => {
    const typed = zk.withCodec<Value>('codec' in options ? options.codec : withSchema(json, options.schema))
    if (call === 'plain update') return typed.update('/v', change)
    if (call === 'plain transact') return typed.transact(async view => view.set('/v', change(await view.get('/v'))))
    await using shared = await sharedValue<Value>(zk, '/v', options as Main.SharedOptions)
    if (call === 'shared update') return await shared.update(change)
    return await zk.transact(async view => shared.in(view).set(change(await shared.in(view).get())))
  }
  return {
    async write(call: Call, stored: Value, change: (value: Value) => Value) {
      // A client gives each warning of the plain calls only once.
      if (lines.splice(0).length > 0 && call.startsWith('plain')) zk = await ensemble.client(1, { codec: json })
      await zk.set('/v', stored, { upsert: true })
      const error = await send(call, change).then(ignore, ({ message }: Error) => message)
      const bytes = (await zk.withCodec(text).get('/v')).value!
      return { bytes, written: JSON.parse(bytes), error, warnings: lines.join() }
    },
    [Symbol.asyncDispose]: () => ensemble.close(),
  }
}
