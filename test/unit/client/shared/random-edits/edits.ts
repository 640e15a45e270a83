/** Random edits of a schema's output, and the four usual ways to apply one. */
import { produce } from 'immer'
import { LIBRARIES, type Value } from './libraries.ts'
import { converts, type Draw, parse, randomStored, type Shape, schemaOf } from './schemas.ts'

/** Changes one object or list in place. */
interface Step {
  readonly path: readonly (string | number)[]
  readonly name: string
  readonly change: (part: Value) => unknown
}

export interface Edit {
  readonly steps: Step[]
  /** It makes a value for a converted field, so no stored form may exist. */
  needsInput: boolean
  /** It changes, or removes and adds, items without an `id`. */
  lacksId: boolean
}

export function randomEdit(whole: Shape, output: Value, draw: Draw): Edit {
  const edit: Edit = { steps: [], needsInput: false, lacksId: false }
  const visit = (shape: Shape, value: Value, path: Step['path']): void => {
    const add = (name: string, change: Step['change'], needsInput = false) => {
      edit.steps.push({ path, name, change })
      edit.needsInput ||= needsInput
    }
    if ('item' in shape) {
      const share = draw(3)
      const changed = [...(value as Value[]).keys()].filter(() => draw(2) < share)
      for (const at of changed) visit(shape.item, value[at], [...path, at])
      edit.lacksId ||= changed.length > 0 && shape.item.key !== 'id'
      const at = draw(value.length)
      const removes = draw(4) === 0
      if (removes) add(`remove ${at}`, list => list.splice(at, 1))
      if (draw(converts(shape) ? 12 : 3) === 0) {
        const item = parse(
          schemaOf(LIBRARIES.valibot, shape.item, 'older'),
          JSON.parse(JSON.stringify(randomStored(shape.item, draw))),
        )
        edit.lacksId ||= removes && shape.item.key !== 'id'
        add(`insert at ${at}`, list => list.splice(at, 0, structuredClone(item)), converts(shape))
      }
      if (draw(4) === 0) add('reverse', list => list.reverse())
      return
    }
    if (shape.inner && draw(2) === 0) visit(shape.inner, value.inner, [...path, 'inner'])
    const count = draw(shape.key === 'count' ? 1e9 : 5)
    if (draw(4) > 0) add(`count ${count}`, each => Object.assign(each, { count }))
    if (value.note && draw(3) === 0) add('no note', each => delete each.note)
    if (value.hall && draw(3) === 0) add('hall', each => Object.assign(each, { hall: 'north' }))
    else if (value.hall && draw(4) === 0) add('no hall', each => delete each.hall)
    if (value.plan && draw(3) === 0) add('plan', each => Object.assign(each, { plan: 'pro' }))
    if (value.hold && draw(20) === 0) add('hold', each => Object.assign(each, { hold: 9000 }), true)
  }
  while (edit.steps.length === 0) visit(whole, output, [])
  return edit
}

function mutate(value: Value, steps: readonly Step[]): Value {
  for (const { path, change } of steps) change(path.reduce((part, key) => part[key], value))
  return value
}

function spread(value: Value, { path: [key, ...path], ...step }: Step): Value {
  const copy: Value = Array.isArray(value) ? [...value] : { ...value }
  if (key === undefined) step.change(copy)
  else copy[key] = spread(value[key], { ...step, path })
  return copy
}

export const STYLES = {
  mutation: mutate,
  spread: (value, steps) => steps.reduce(spread, value),
  structuredClone: (value, steps) => mutate(structuredClone(value), steps),
  immer: (value, steps) => produce(value, (draft: Value) => void mutate(draft, steps)),
} satisfies Record<string, typeof mutate>
