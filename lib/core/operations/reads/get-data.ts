/** getData: answers data and Stat. Sets the watch only on success. The path is not validated: a bad one is NO_NODE. */

import type { GetDataRequest } from '../../../model/messages/request.ts'
import { errorResponse, type ReadStepResponse } from '../../../model/messages/response.ts'
import { Permission } from '../../../model/tree/acl.ts'
import { bytesOfData } from '../../../model/tree/znode-data.ts'
import { NO_NODE, type ReadContext, type ReadOperation } from '../operation.ts'

export const getData: ReadOperation<GetDataRequest> = { kind: 'read', answer: answerGetData }

export function answerGetData(
  { path, watch }: GetDataRequest,
  { replica: { tree }, access, identities, watches }: ReadContext,
): ReadStepResponse {
  const znode = tree.get(path)
  if (znode === undefined) return NO_NODE
  if (!access.permits(znode.acl, identities, Permission.READ)) return errorResponse('NO_AUTH')
  if (watch) watches.watchData(path)
  return { kind: 'data', data: bytesOfData(znode.data), stat: tree.statOf(path, znode) }
}
