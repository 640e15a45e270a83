/**
 * Which writes wait for the store. docs/guide/crashes.md has the same rules for users.
 * - A change waits unless it concerns only ephemeral znodes and empty containers.
 * - So does an answer that callers take for success: NODE_EXISTS, NO_NODE for a delete, and checks without a change.
 * - The absence of a container needs the deletes that have emptied it.
 * - A conflict confirms nothing, so its retry need not wait.
 */
import type { DataTree } from '../../core/tree/data-tree.ts'
import type { CreateRequest, MultiStep, SetAclRequest, ZnodeWrite } from '../../model/messages/request.ts'
import type { Response } from '../../model/messages/response.ts'
import { sessionOf } from '../../model/tree/znode.ts'
import { later, ZERO, type Zxid } from '../../model/zxid.ts'
import type { UnstoredWrites } from './unstored-writes.ts'

type Step = MultiStep | SetAclRequest
type Changes = Pick<UnstoredWrites, 'changeOf' | 'changeBelow' | 'stateOf' | 'childrenOf'>

function stepsOf(request: ZnodeWrite): readonly Step[] {
  return request.kind === 'multi' ? request.steps : [request]
}

/** The txn that the store must have before the caller may take this answer as given. */
export function neededBy(request: ZnodeWrite, response: Response, changes: Changes): Zxid {
  const steps = stepsOf(request)
  const results = response.kind === 'multi' ? response.results : [response]
  const failed = results.findIndex(result => result.kind === 'error' && result.code !== 'OK')
  if (failed >= 0) {
    const [step, result] = [steps[failed], results[failed]!]
    const code = result.kind === 'error' && result.code
    const isAsWanted =
      step?.kind === 'create'
        ? code === 'NODE_EXISTS' && isLasting(step)
        : step?.kind === 'delete' && code === 'NO_NODE'
    if (!isAsWanted) return ZERO
    return step!.kind === 'delete' ? changes.childrenOf(step!.path) : changes.stateOf(step!.path)
  }
  const onlyChecks = steps.every(({ kind }) => kind === 'check')
  return steps.reduce((needs, step, at) => {
    const result = results[at]
    if (step.kind === 'delete') return later(needs, later(changes.changeOf(step.path), changes.changeBelow(step.path)))
    if (step.kind !== 'check')
      return later(needs, changes.changeOf(result?.kind === 'created' ? result.path : step.path))
    if (!onlyChecks) return needs
    const isOfChildren = step.read?.of === 'children' || step.read?.of === 'absence'
    return later(needs, isOfChildren ? changes.childrenOf(step.path) : changes.stateOf(step.path))
  }, ZERO)
}

/**
 * Whether the request would add a lasting txn, as far as this replica can tell. Deletes alone are never refused,
 * because a full store may need them.
 */
export function needsStore(request: ZnodeWrite, tree: DataTree): boolean {
  return stepsOf(request).some(step => {
    if (step.kind === 'create' && !isLasting(step)) return false
    if (step.kind === 'check' || step.kind === 'delete') return false
    if (step.kind === 'create') return step.mode.sequential || tree.get(step.path) === undefined
    const znode = tree.get(step.path)
    return znode !== undefined && sessionOf(znode.owner) === undefined
  })
}

function isLasting({ mode, lifetime, data }: CreateRequest): boolean {
  return lifetime?.kind === 'container' ? Boolean(data?.length) : !mode.ephemeral
}
