/**
 * The HTTP answers of the admin page: their headers, and the status of each error.
 * The content security policy restricts the page to its own origin, and forbids turning text into markup.
 */
import type { OutgoingHttpHeaders, ServerResponse } from 'node:http'
import { type ErrorCode, ZooKeeperError } from '../../model/errors.ts'
import type { Failure } from './page/answers.ts'

const POLICY = [
  "default-src 'none'",
  ...['script', 'style', 'img', 'connect'].map(kind => `${kind}-src 'self'`),
  ...['base-uri', 'form-action', 'frame-ancestors', 'trusted-types'].map(name => `${name} 'none'`),
  "require-trusted-types-for 'script'",
].join('; ')

export function headersFor(type: string): OutgoingHttpHeaders {
  return {
    'content-type': `${type}; charset=utf-8`,
    'content-security-policy': POLICY,
    // no-transform keeps a compressing middleware from buffering events.
    'cache-control': 'no-store, no-transform',
    'cross-origin-opener-policy': 'same-origin',
    'cross-origin-resource-policy': 'same-origin',
    // With no-referrer, some browsers send a change with the origin "null".
    'referrer-policy': 'same-origin',
    'x-content-type-options': 'nosniff',
  }
}

export function send(response: ServerResponse, status: number, type: string, body: string, more = {}): void {
  response.writeHead(status, { ...headersFor(type), 'content-length': Buffer.byteLength(body), ...more }).end(body)
}

/** A request that the page itself refuses. */
export class Refusal extends Error {
  readonly status: number
  readonly code: string

  constructor(status: number, code: string, message: string) {
    super(message)
    this.status = status
    this.code = code
  }
}

/** Any other code means that the ensemble cannot answer now. */
const statuses: { readonly [Code in ErrorCode]?: number } = {
  BAD_ARGUMENTS: 400,
  NO_CHILDREN_FOR_EPHEMERALS: 400,
  NO_AUTH: 403,
  NO_NODE: 404,
  HISTORY_PURGED: 404,
  BAD_VERSION: 409,
  NODE_EXISTS: 409,
  NOT_EMPTY: 409,
  QUOTA_EXCEEDED: 409,
  NO_MEMBER: 409,
  SCHEDULE_OFF: 409,
  UNIMPLEMENTED: 501,
}

/** Replacements for the client's messages, which name only the request. Each gets the path, or "the znode". */
const refusals: { readonly [Code in ErrorCode]?: (znode: string) => string } = {
  NO_NODE: znode => `There is no znode ${znode}`,
  NO_AUTH: znode => `The ACL of ${znode} or of its parent does not let this page do that`,
  BAD_VERSION: znode => `Another client has changed ${znode}, so nothing was written`,
  NODE_EXISTS: () => 'A znode with this name exists already',
  NOT_EMPTY: znode => `${znode} has children. Delete them first`,
  NO_CHILDREN_FOR_EPHEMERALS: () => 'An ephemeral znode cannot have children',
  QUOTA_EXCEEDED: znode => `The change of ${znode} would exceed a quota`,
}
/** The start of a client's message, such as `setData /x: ` or `multi: step 1 (…) failed, …`. */
const CALL =
  /^(?:multi: step .*|(?:[a-z]+[A-Z]\w*|get|set|create|delete|exists|multi|sync|transact|history)(?: \/.*?)?(?:: |$))/

export function failureOf(error: unknown): Failure {
  if (error instanceof Refusal) return { code: error.code, message: error.message }
  if (!(error instanceof ZooKeeperError)) return { code: 'INTERNAL', message: String(error) }
  const { code, path, reason, outcome } = error
  const replaced = CALL.test(reason) ? refusals[code]?.(path ?? 'the znode') : undefined
  const message = `${replaced ?? (reason.replace(CALL, '') || 'The ensemble has not carried out the request')}.`
  return { code, message, path, ...(outcome === 'unknown' && { isInDoubt: true }) }
}

export function sendFailure(response: ServerResponse, error: unknown): void {
  const status =
    error instanceof Refusal ? error.status : error instanceof ZooKeeperError ? (statuses[error.code] ?? 503) : 500
  // The body of a refused request is not read, so its connection cannot serve another.
  const more = response.req.complete ? {} : { connection: 'close' }
  const challenge = status === 401 ? { 'www-authenticate': 'Bearer' } : {}
  send(response, status, 'application/json', JSON.stringify(failureOf(error)), { ...more, ...challenge })
}
