/**
 * The changes that the admin page makes: to one znode, and to the dead letters of a queue.
 *
 * - A change of an existing znode names the `version` and `mzxid` that the operator has seen, or fails with
 *   BAD_VERSION. The zxid distinguishes a znode from a recreated one with the same path and version.
 * - The body is the value in base64 as `text/plain`, which every framework passes on.
 * - `check` only asks the instances about a value. It needs the same rights as a change.
 */

import type { IncomingMessage } from 'node:http'
import { checkChange } from '../../client/calls/change-check.js'
import { changedFields, settingIn } from '../../client/calls/confirmation.js'
import type { Client } from '../../client/client.js'
import { whyNotDurable } from '../../client/durable.js'
import { except } from '../../client/session/reply-error.js'
import { ZooKeeperError } from '../../model/errors.js'
import { formatId } from '../../model/ids.js'
import type { Verdict } from '../../model/messages/consumers.js'
import { NEVER_ABORTS } from '../../platform/waits.js'
import { aclFor } from '../../recipes/lease/protection.js'
import { Queue } from '../../recipes/queue/queue.js'
import { compareEntries, QueueLayout } from '../../recipes/queue/queue-layout.js'
import { Refusal } from './http-answers.js'
import { badParameter, pathIn, wholeNumberIn, zxidIn } from './parameters.js'
import { CALL_TIMEOUT_MS } from './source.js'

/** A value of 4 MiB in base64. The peer's own limit is usually lower. */
const BODY_BYTES_MAX = Math.ceil((4 * 1024 * 1024) / 3) * 4
/** `put-back-all` takes this many letters, so that its request ends within seconds. The page names this number. */
const LETTERS_MAX = 1000
const CHECK_MS = 3000
const CLOSE_TIMEOUT_MS = 1000

interface Change {
  readonly zk: Client
  readonly path: string
  readonly query: URLSearchParams
  readonly value: Uint8Array
}

const changes = new Map<string, (change: Change) => Promise<unknown>>([
  ['create', ({ zk, path, value }) => zk.create(path, value)],
  ['set', async change => change.zk.set(change.path, change.value, { version: await seenVersion(change) })],
  ['delete', async change => change.zk.delete(change.path, { version: await seenVersion(change) })],
  ['restore', restore],
  ['put-back', change => settleLetter(change, letterIn(change.query), 'putBack')],
  ['discard', change => settleLetter(change, letterIn(change.query), 'discard')],
  ['put-back-all', putBackAll],
])

/** @param body the request's body, if a framework has read it. */
export async function applyChange(
  openClient: () => Promise<Client>,
  name: string,
  query: URLSearchParams,
  request: IncomingMessage,
  body: unknown,
): Promise<{ readonly path: string; readonly warning: string | undefined } | Verdict> {
  const apply = changes.get(name)
  if (apply === undefined && name !== 'check') throw new Refusal(404, 'NOT_FOUND', 'There is no such change.')
  const path = pathIn(query)
  const value = bytesOf(typeof body === 'string' ? body : await bodyOf(request))
  const zk = await openClient()
  try {
    if (apply === undefined) return await check({ zk, path, query, value })
    await apply({ zk, path, query, value })
    return { path, warning: await whyNotDurable(zk) }
  } finally {
    // A session that cannot close expires.
    await except('CONNECTION_LOSS', zk.close({ timeout: CLOSE_TIMEOUT_MS }))
  }
}

async function check({ zk, path, value }: Change): Promise<Verdict> {
  const before = await except('NO_NODE', zk.get(path))
  const znode = { path, data: value, fields: changedFields(settingIn(before?.value), settingIn(value)) }
  const { instances, ...verdict } = await checkChange(zk, path, [znode], { timeoutMs: CHECK_MS, signal: NEVER_ABORTS })
  if (instances.length > 0 || verdict.unanswered.length > 0) return verdict
  // The editor changes any znode, and most are no settings.
  return { ...verdict, unused: [], warnings: [...verdict.unused, ...verdict.warnings] }
}

async function seenVersion({ zk, path, query }: Change): Promise<number> {
  const [version, mzxid] = [wholeNumberIn(query, 'version'), query.get('mzxid')]
  if (version === undefined || version === -1 || mzxid === null)
    throw badParameter('A change must give the version and the mzxid that it replaces.')
  const stat = await zk.exists(path, { fresh: true })
  if (stat !== undefined && formatId(stat.mzxid) !== mzxid) throw overtaken(path)
  return version
}

/** Goes back to the value at `zxid`. Without a version, the operator has seen that the znode is deleted. */
async function restore(change: Change): Promise<unknown> {
  const { zk, path, query } = change
  const zxid = zxidIn(query)
  const past = zxid === undefined ? undefined : await zk.getAt(path, zxid)
  if (zxid === undefined || past === undefined) throw badParameter('Give a zxid at which the znode existed.')
  if (query.has('version')) return zk.set(path, past.value, { version: await seenVersion(change) })
  if (await zk.exists(path, { fresh: true })) throw overtaken(path)
  if (past.stat.ephemeralOwner !== 0n) throw badParameter('An ephemeral znode cannot be restored.')
  return zk.restoreAt(path, zxid)
}

function overtaken(path: string): ZooKeeperError {
  return new ZooKeeperError('BAD_VERSION', `another client has changed ${path}`, { path })
}

function letterIn(query: URLSearchParams): string {
  const id = query.get('id') ?? ''
  if (id === '' || id.includes('/')) throw badParameter('id must be the id of a dead letter.')
  return id
}

async function settleLetter({ zk, path }: Change, id: string, how: 'putBack' | 'discard'): Promise<void> {
  const layout = new QueueLayout(path)
  // A queue creates its folders, so make sure that this path is one.
  if (!(await zk.exists(layout.letter(id))))
    throw new ZooKeeperError('NO_NODE', `${path} has no dead letter ${id}. It may have been put back already`, { path })
  // The item keeps its ACL, which may be stricter than that of the queue's znode.
  const acl = await aclFor(zk, layout.entry(id), undefined, undefined)
  await new Queue(zk, path, { acl })[how]({ id }, { timeout: CALL_TIMEOUT_MS })
}

/** One after another, which keeps their order. */
async function putBackAll(change: Change): Promise<void> {
  const ids = await change.zk.getChildren(new QueueLayout(change.path).dead)
  for (const id of ids.sort(compareEntries).slice(0, LETTERS_MAX))
    await except('NO_NODE', settleLetter(change, id, 'putBack'))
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
