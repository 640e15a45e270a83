/**
 * The requests that a peer refuses while its memory is nearly full (D12). Locks, elections and groups need none
 * of them, and neither does the consumer of a queue.
 */
import type { Request } from '../../model/messages/request.ts'
import { sessionOf } from '../../model/tree/znode.ts'
import { DATA_AS_STRING_MAX } from '../../model/tree/znode-data.ts'
import type { DataTree } from '../tree/data-tree.ts'

type Tree = Pick<DataTree, 'get' | 'has'>

export function growsTree(request: Request, tree: Tree): boolean {
  // A client that makes sure of a parent must get NODE_EXISTS.
  if (request.kind === 'create' && !request.mode.sequential && tree.has(request.path)) return false
  const steps = request.kind === 'multi' ? request.steps : [request]
  // A producer deletes an ephemeral reservation with each put, so other deletes of ephemerals do not count.
  const countsEphemerals = steps.some(step => makesPersistent(step, tree))
  let added = 0
  for (const step of steps) {
    if (step.kind === 'create' && !step.mode.ephemeral && step.lifetime?.kind !== 'container') added++
    else if (step.kind === 'delete' && (countsEphemerals || !isEphemeral(step.path, tree))) added--
    else if (enlarges(step, tree)) return true
  }
  return added > 0
}

/** A consumer of a queue replaces its ephemeral lock in this way, to delay an item or to make it a dead letter. */
function makesPersistent(step: Request, tree: Tree): boolean {
  return step.kind === 'create' && !step.mode.ephemeral && !step.mode.sequential && isEphemeral(step.path, tree)
}

/** Short data lie outside the heap. */
function enlarges(request: Request, tree: Tree): boolean {
  if (request.kind !== 'setData' && request.kind !== 'setAcl') return false
  const znode = tree.get(request.path)
  if (znode === undefined || isEphemeral(request.path, tree)) return false
  return (
    request.kind === 'setAcl' || (request.data?.length ?? 0) > Math.max(DATA_AS_STRING_MAX, znode.data?.length ?? 0)
  )
}

function isEphemeral(path: string, tree: Tree): boolean {
  return sessionOf(tree.get(path)?.owner) !== undefined
}
