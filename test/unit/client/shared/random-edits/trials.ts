/**
 * Writes a random edit with an older schema, and compares what both schemas then read with a model.
 * The model applies the same edit in place to the output of each schema.
 */
import { createHash } from 'node:crypto'
import { inspect, isDeepStrictEqual } from 'node:util'
import { type Client, json, sharedValue, withSchema } from '../../../../../lib/index.ts'
import { openEnsemble } from '../../../../../lib/testing/index.ts'
import { randomEdit, STYLES } from './edits.ts'
import type { Library, Value } from './libraries.ts'
import { asRead, checkingShape, type Draw, parse, randomShape, randomStored, schemaOf } from './schemas.ts'

type Call = (zk: Client<Value>, schema: Value, change: (value: Value) => Value) => Promise<unknown>

/** Each changes the znode `/v`. */
export const CALLS: Record<string, Call> = {
  'shared update': async (zk, schema, change) => {
    await using shared = await sharedValue<Value>(zk, '/v', { schema })
    return await shared.update(change)
  },
  'shared transact': async (zk, schema, change) => {
    await using shared = await sharedValue<Value>(zk, '/v', { schema })
    await zk.transact(async view => shared.in(view).set(change(await shared.in(view).get())))
  },
  'plain update': (zk, schema, change) => zk.withCodec(withSchema(json, schema)).update('/v', change),
  'plain transact': (zk, schema, change) =>
    zk.withCodec(withSchema(json, schema)).transact(async view => view.set('/v', change(await view.get('/v')))),
}

export interface Trial {
  /** A refusal leaves the znode as it is. */
  readonly outcome: 'right' | 'refused' | 'wrong'
  /** It makes a value for a converted field, a copy of an item without an `id`, or an item like another. */
  readonly mayBeRefused: boolean
  readonly report: () => string
}

/**
 * Sixteen trials share a schema: one for each call and style. Each has its own value and edit.
 *
 * @param onlyChecks the schema has no conversion, and an `id` in each item
 */
export async function trialsOf(library: Library, seed: number, onlyChecks: boolean): Promise<Trial[]> {
  let draws = 0
  const draw: Draw = bound => createHash('sha256').update(`${seed} ${draws++}`).digest().readUInt32BE() % bound
  const shape = onlyChecks ? checkingShape(randomShape(draw)) : randomShape(draw)
  const schemas = [schemaOf(library, shape, 'older'), schemaOf(library, shape, 'newer')]
  const trials: Trial[] = []
  await using ensemble = await openEnsemble(1)
  const zk = await ensemble.client(1, { codec: json })
  for (const [call, send] of Object.entries(CALLS))
    for (const [style, apply] of Object.entries(STYLES)) {
      const stored = JSON.parse(JSON.stringify(randomStored(shape, draw)))
      const edit = randomEdit(shape, parse(schemas[0], stored), draw)
      await zk.set('/v', stored, { upsert: true })
      const error = await send(zk, schemas[0], value => apply(value, edit.steps)).then(
        () => undefined,
        ({ message }: Error) => message,
      )
      const written = (await zk.get('/v')).value
      const isRight = (schema: Value) =>
        isDeepStrictEqual(parse(schema, written), asRead(shape, STYLES.mutation(parse(schema, stored), edit.steps)))
      const isRefused = /^(INVALID_DATA|CODEC_ERROR)/.test(error ?? '') && isDeepStrictEqual(written, stored)
      const outcome = isRefused ? 'refused' : error === undefined && schemas.every(isRight) ? 'right' : 'wrong'
      const edited = STYLES.mutation(parse(schemas[0], stored), edit.steps)
      const steps = edit.steps.map(({ path, name }) => `${path.join('.')}: ${name}`)
      const facts = { seed, call, style, outcome, shape, stored, steps, written, error }
      trials.push({
        outcome,
        mayBeRefused: edit.needsInput || edit.lacksId || hasTwin(parse(schemas[0], stored), edited),
        report: () => inspect(facts, { depth: null, breakLength: 120 }),
      })
    }
  return trials
}

/** Whether a list has a new or changed item with the former content of a sibling, as after renumbering. */
function hasTwin(before: Value, after: Value): boolean {
  if (typeof before !== 'object' || typeof after !== 'object' || !before || !after) return false
  if (!Array.isArray(after)) return Object.keys(after).some(key => hasTwin(before[key], after[key]))
  return after.some(item => {
    const own = before.find((each: Value) => each.id === item.id)
    const isLike = (each: Value) => isDeepStrictEqual({ ...each, id: 0 }, { ...item, id: 0 })
    return hasTwin(own, item) || (!(own && isLike(own)) && before.some(isLike))
  })
}
