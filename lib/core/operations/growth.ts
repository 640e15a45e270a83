/**
 * The requests that a peer refuses while its heap is nearly full (D12). Locks, elections and groups need none
 * of them, and neither does the consumer of a queue.
 */
import type { Request } from '../../model/messages/request.js'
import { sessionOf } from '../../model/tree/znode.js'
import { DATA_AS_STRING_MAX } from '../../model/tree/znode-data.js'
import type { DataTree } from '../tree/data-tree.js'

type Tree = Pick<DataTree, 'get' | 'has'>

export function growsTree(request: Request, tree: Tree): boolean {
  // A client that makes sure of a parent must get NODE_EXISTS.
  if (request.kind === 'create' && !request.mode.sequential && tree.has(request.path)) return false
  let added = 0
  for (const step of request.kind === 'multi' ? request.steps : [request]) {
    if (step.kind === 'create' && !step.mode.ephemeral && step.lifetime?.kind !== 'container') added++
    else if (step.kind === 'delete' && !isEphemeral(step.path, tree)) added--
    else if (enlarges(step, tree)) return true
  }
  return added > 0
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
