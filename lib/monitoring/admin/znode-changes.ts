/**
 * The changes that the admin page makes: `set`, `create` and `delete` of one znode.
 *
 * - `set` and `delete` name the `version` and `mzxid` that the operator has seen, and fail with BAD_VERSION otherwise.
 *   The zxid distinguishes a znode from a recreated one with the same path and version.
 * - The body is the value in base64 as `text/plain`, which every framework passes on.
 */
import type { IncomingMessage } from 'node:http'
import { ZooKeeperError } from '../../model/errors.js'
import { Refusal } from './http-answers.js'
import type { Source } from './source.js'
import { hexOf } from './views/tree-reads.js'
import { badParameter, pathIn, wholeNumberIn } from './views/views.js'

/** A value of 4 MiB in base64. The peer's own limit is usually lower. */
const BODY_BYTES_MAX = Math.ceil((4 * 1024 * 1024) / 3) * 4

export async function changeZnode(
  source: Source,
  change: string,
  query: URLSearchParams,
  request: IncomingMessage,
  body: unknown,
): Promise<{ readonly path: string }> {
  if (!['set', 'create', 'delete'].includes(change)) throw new Refusal(404, 'NOT_FOUND', 'There is no such change.')
  const path = pathIn(query)
  const value = bytesOf(typeof body === 'string' ? body : await bodyOf(request))
  if (change === 'create') return { path: await (await source.client()).create(path, value) }

  const [version, mzxid] = [wholeNumberIn(query, 'version'), query.get('mzxid')]
  if (version === undefined || version === -1 || mzxid === null)
    throw badParameter('A change must give the version and the mzxid that it replaces.')
  const zk = await source.client()
  const stat = await zk.exists(path, { fresh: true })
  if (stat !== undefined && hexOf(stat.mzxid) !== mzxid)
    throw new ZooKeeperError('BAD_VERSION', `another client has changed ${path}`, { path })
  if (change === 'set') await zk.set(path, value, { version })
  else await zk.delete(path, { version })
  return { path }
}

async function bodyOf(request: IncomingMessage): Promise<string> {
  const tooLarge = new Refusal(413, 'TOO_LARGE', 'The admin page writes values of at most 4 MiB.')
  if (Number(request.headers['content-length']) > BODY_BYTES_MAX) throw tooLarge
  // Treating a consumed body as an empty value would erase the znode's data.
  if (request.readableDidRead) throw badParameter('A middleware has consumed the body. Send it as text/plain.')
  let text = ''
  for await (const chunk of request.iterator({ destroyOnReturn: false })) {
    text += chunk
    if (text.length > BODY_BYTES_MAX) throw tooLarge
  }
  return text
}

function bytesOf(base64: string): Uint8Array {
  const bytes = Buffer.from(base64, 'base64')
  if (bytes.toString('base64') !== base64) throw badParameter('The body must be the value in base64.')
  return bytes
}
