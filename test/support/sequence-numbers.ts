/** Lets the peers of this process number sequential znodes as if their parents had been in use for years. */
import type { PrepareContext } from '../../lib/core/operations/operation.ts'
import { create } from '../../lib/core/operations/writes/create.ts'
import { multi } from '../../lib/core/operations/writes/multi.ts'
import type { CreateRequest } from '../../lib/model/messages/request.ts'
import { parentOf, sequenceSuffix } from '../../lib/model/tree/path.ts'

/**
 * Returns a function that undoes it.
 *
 * @param numberOf gets how many children the parent has had
 */
export function renumberSequences(numberOf: (created: number) => number): () => void {
  const [one, several] = [create.prepare, multi.prepare]
  const named = (request: CreateRequest, { overlay }: PrepareContext, earlier = 0): CreateRequest => {
    if (!request.mode.sequential) return request
    // An earlier step of the same multi may create the parent.
    const created = overlay.state(parentOf(request.path))?.cversion ?? 0
    const path = request.path + sequenceSuffix(numberOf(created + earlier))
    return { ...request, path, mode: { ...request.mode, sequential: false } }
  }
  create.prepare = (request, context) => one(named(request, context), context)
  multi.prepare = (request, context) => {
    const created = new Map<string, number>()
    const steps = request.steps.map(step => {
      if (step.kind !== 'create') return step
      const earlier = created.get(parentOf(step.path)) ?? 0
      created.set(parentOf(step.path), earlier + 1)
      return named(step, context, earlier)
    })
    return several({ ...request, steps }, context)
  }
  return () => {
    create.prepare = one
    multi.prepare = several
  }
}
