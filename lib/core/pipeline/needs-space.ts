/**
 * Decides which requests are refused while disk space is low: those that can make the tree larger.
 * Deletes go on, and sessions begin and end. So locks are released, ephemerals are deleted, and clients can read.
 */
import type { Request } from '../../model/messages/request.js'
import { operations } from '../operations/operations.js'

export function needsSpace(request: Request): boolean {
  if (request.kind === 'multi') return request.steps.some(needsSpace)
  const operation = operations[request.kind]
  return operation.kind === 'write' && operation.needsSpace
}
