import type { Request } from '../../model/messages/request.js'
import { operations } from '../operations/operations.js'

export function needsSpace(request: Request): boolean {
  if (request.kind === 'multi') return request.steps.some(needsSpace)
  const operation = operations[request.kind]
  return operation.kind === 'write' && operation.needsSpace
}
