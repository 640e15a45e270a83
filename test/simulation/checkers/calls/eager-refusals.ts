/**
 * Refusals by a peer's own replica (`eagerAclCheck`). Such an answer has no zxid and no place in the order of calls.
 * - An ACL must have forbidden the request in a state that the peer may have had.
 * - That state is committed, and not older than what the client had seen.
 */

import type { Request } from '../../../../lib/model/messages/request.ts'
import type { Response } from '../../../../lib/model/messages/response.ts'
import type { Acl } from '../../../../lib/model/tree/acl.ts'
import { Permission } from '../../../../lib/model/tree/acl.ts'
import { isAfter, sameZxid, ZERO, type Zxid } from '../../../../lib/model/zxid.ts'
import type { Call } from '../../world/simulated-client.ts'
import { zxidKey } from '../../world/zxid-key.ts'
import type { Ledger } from '../ledger.ts'
import { Violation } from '../violation.ts'
import { mayDo, stored } from './model-access.ts'
import type { ModelTree } from './model-tree.ts'

export function isRefusedEagerly(ledger: Ledger, request: Request, zxid: Zxid, response: Response): boolean {
  if (!ledger.world.protocol.eagerAclCheck || !sameZxid(zxid, ZERO) || response.kind !== 'error') return false
  return ['NO_AUTH', 'INVALID_ACL'].includes(response.code) && wishOf(request) !== undefined
}

export function checkEagerRefusal(
  { request, identities, seen, session, cxid }: Call,
  response: Response,
  ledger: Ledger,
  model: ModelTree,
): void {
  const { path, wanted, acl } = wishOf(request)!
  const isUnfit = acl !== undefined && stored(acl, identities) === undefined
  const code = response.kind === 'error' ? response.code : 'OK'
  if (isUnfit !== (code === 'INVALID_ACL'))
    throw new Violation(
      'C1',
      `${session}/${cxid} ${request.kind} is refused by ${code}, its ACL can ${isUnfit ? 'not ' : ''}be`,
    )
  if (isUnfit) return
  const forbids = (at: Zxid): boolean => {
    const znode = model.before(path, zxidKey(at))
    return znode !== undefined && !mayDo(znode.acl, identities, wanted)
  }
  if (forbids(seen)) return
  for (let index = ledger.chain.length - 1; index >= 0; index--) {
    const { zxid } = ledger.chain[index]!.proposal
    if (!isAfter(zxid, seen)) break
    if (forbids(zxid)) return
  }
  throw new Violation('C1', `${session}/${cxid} ${request.kind} of ${path} is refused, and nothing ever forbade it`)
}

function wishOf(request: Request): { readonly path: string; readonly wanted: number; readonly acl?: Acl } | undefined {
  switch (request.kind) {
    case 'create':
      return { path: parent(request.path), wanted: Permission.CREATE, acl: request.acl }
    case 'delete':
      return { path: parent(request.path), wanted: Permission.DELETE }
    case 'setData':
      return { path: request.path, wanted: Permission.WRITE }
    case 'setAcl':
      return { path: request.path, wanted: Permission.ADMIN, acl: request.acl }
    default:
      return undefined
  }
}

function parent(path: string): string {
  return path.slice(0, path.lastIndexOf('/')) || '/'
}
