/**
 * multiRead: several reads of the same state, since no txn is applied between them.
 * - Each step has its own result or error. The whole request fails only if its answer would be too large.
 * - No step sets a watch, even if it asks for one.
 */
import { unreachable } from '../../../model/invariant.ts'
import type { MultiReadRequest, ReadStep } from '../../../model/messages/request.ts'
import type { ReadStepResponse } from '../../../model/messages/response.ts'
import { ANSWER_TOO_LARGE, type Answer, type ReadContext, type ReadOperation } from '../operation.ts'
import { resultBytes } from './answer-size.ts'
import { answerGetChildren } from './get-children.ts'
import { answerGetData } from './get-data.ts'

export const multiRead: ReadOperation<MultiReadRequest> = { kind: 'read', answer: answerMultiRead }

/** The size is counted over all steps, since many may read the same large znode. */
function answerMultiRead({ steps }: MultiReadRequest, context: ReadContext): Answer {
  const results: ReadStepResponse[] = []
  let left = context.answerBytesMax
  for (const step of steps) {
    const result = answerStep(step, { ...context, answerBytesMax: left })
    if (result === ANSWER_TOO_LARGE) return result
    left -= resultBytes(result)
    if (left < 0) return ANSWER_TOO_LARGE
    results.push(result)
  }
  return { kind: 'multiRead', results }
}

function answerStep(step: ReadStep, context: ReadContext): Answer<ReadStepResponse> {
  switch (step.kind) {
    case 'getData':
      return answerGetData({ ...step, watch: false }, context)
    case 'getChildren':
      return answerGetChildren({ ...step, watch: false }, context)
    default:
      return unreachable(step)
  }
}
