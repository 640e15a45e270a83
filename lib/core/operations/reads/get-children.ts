/** getChildren: answers the names, in no promised order, and the parent's Stat. Sets the watch only on success. */

import type { GetChildrenRequest } from '../../../model/messages/request.ts'
import { errorResponse, type ReadStepResponse } from '../../../model/messages/response.ts'
import { Permission } from '../../../model/tree/acl.ts'
import { ANSWER_TOO_LARGE, type Answer, NO_NODE, type ReadContext, type ReadOperation } from '../operation.ts'
import { TEXT_BYTES_MIN, textsBytes } from './answer-size.ts'

export const getChildren: ReadOperation<GetChildrenRequest> = { kind: 'read', answer: answerGetChildren }

export function answerGetChildren(
  request: GetChildrenRequest,
  { replica, access, identities, watches, answerBytesMax }: ReadContext,
): Answer<ReadStepResponse> {
  const { path, watch } = request
  const { tree } = replica
  const znode = tree.get(path)
  if (znode === undefined) return NO_NODE
  if (!access.permits(znode.acl, identities, Permission.READ)) return errorResponse('NO_AUTH')
  // Building many names is expensive, so their number is checked first.
  if (tree.childCount(path) * TEXT_BYTES_MIN > answerBytesMax) return ANSWER_TOO_LARGE
  const children = tree.listChildren(path)
  if (textsBytes(children, answerBytesMax) > answerBytesMax) return ANSWER_TOO_LARGE
  if (watch) watches.watchChild(path)
  return { kind: 'children', children, stat: tree.statOf(path, znode) }
}
