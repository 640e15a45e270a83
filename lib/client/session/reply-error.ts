/** Turns an error reply into the error that the application sees. */
import { type ErrorCode, hasCode, ZooKeeperError } from '../../model/errors.ts'
import type { MultiStep } from '../../model/messages/request.ts'
import type { ErrorResponse, Response } from '../../model/messages/response.ts'

/** ZooKeeper's protocol carries only a code. */
const BUSY_OR_NO_STORE = 'the server is busy, or needs its store for an ephemeral znode; try again later'

export function replyError({ code }: ErrorResponse, what: string, path: string | undefined): ZooKeeperError {
  // These codes report a fault of the server, which may have come after the write.
  const outcome = code === 'CONNECTION_LOSS' || code === 'RUNTIME_INCONSISTENCY' ? 'unknown' : 'not-applied'
  const call = path === undefined ? what : `${what} ${path}`
  const mayNeedStore = code === 'THROTTLED_OP' && (what === 'create' || what === 'multi')
  return new ZooKeeperError(code, mayNeedStore ? `${call}: ${BUSY_OR_NO_STORE}` : call, { path, outcome })
}

/** The error for a reply whose kind does not match the request, which is a bug in the channel. */
export function unexpectedReply(kind: string, what: string): ZooKeeperError {
  return new ZooKeeperError('PROTOCOL_ERROR', `${what} was answered with ${kind}`, { outcome: 'unknown' })
}

/** The error of the step that made a multi fail. Steps before it have OK, steps after it RUNTIME_INCONSISTENCY. */
export function failedStep(
  results: readonly Response[],
  steps: readonly MultiStep[],
  paths: readonly string[],
): ZooKeeperError {
  const codes = results.map((result): ErrorCode => (result.kind === 'error' ? result.code : 'OK'))
  const index = codes.findIndex(code => code !== 'OK')
  const code = codes[index] ?? 'RUNTIME_INCONSISTENCY'
  const message = `multi: step ${index} (${steps[index]?.kind} ${paths[index]}) failed, so no step took effect`
  return new ZooKeeperError(code, message, { path: paths[index], index })
}

/** Resolves with undefined if the call fails with `code`, or with one of the codes. */
export async function except<R>(code: ErrorCode | readonly ErrorCode[], call: Promise<R>): Promise<R | undefined> {
  try {
    return await call
  } catch (error) {
    if ([code].flat().some(each => hasCode(error, each))) return undefined
    throw error
  }
}
