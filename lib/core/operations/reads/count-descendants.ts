/**
 * countDescendants: the number of znodes below a path, without the znode itself. Below `/` the system znodes count too.
 * Needs READ on that znode only.
 */

import type { CountDescendantsRequest } from '../../../model/messages/request.js'
import { errorResponse, type Response } from '../../../model/messages/response.js'
import { Permission } from '../../../model/tree/acl.js'
import { countDescendants as count } from '../../tree/descendants.js'
import { NO_NODE, type ReadContext, type ReadOperation } from '../operation.js'

export const countDescendants: ReadOperation<CountDescendantsRequest> = { kind: 'read', answer: answerCount }

function answerCount(
  { path }: CountDescendantsRequest,
  { replica: { tree }, access, identities }: ReadContext,
): Response {
  const znode = tree.get(path)
  if (znode === undefined) return NO_NODE
  if (!access.permits(znode.acl, identities, Permission.READ)) return errorResponse('NO_AUTH')
  return { kind: 'count', count: count(tree, path) }
}
