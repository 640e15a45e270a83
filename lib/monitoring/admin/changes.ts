/**
 * The changes that the admin page makes: to one znode, to a queue and to a schedule. All take the same steps.
 *
 * - The instances that follow the znode check the change, unless the operator has seen their answers (`checked`).
 * - They confirm it after the write, unless the operator has overruled their objections (`anyway`).
 * - A change of an existing znode names the `version` and `mzxid` that the operator has seen, or fails with
 *   BAD_VERSION. The zxid distinguishes a znode from a recreated one with the same path and version.
 * - A request that repeats the id `attempt` of an earlier one gets that one's outcome, and writes nothing.
 * - A request with `again` follows one without an answer. It succeeds if the znode is as that one would leave it.
 * - A `typed` path of a new znode, perhaps with the `name` of a child, may stand for a key. Two meanings are AMBIGUOUS.
 * - The write itself waits for no store. So the answer can tell a change that is made from one that is not.
 * - The body is the value in base64 as `text/plain`, which every framework passes on.
 * - `check` only asks the instances about a value. It needs the same rights as a change.
 */

import type { IncomingMessage } from 'node:http'
import { checkChange, objectionsOf, overtaken } from '../../client/calls/change-check.ts'
import { type ChangedZnode, changedFields, confirmChange, settingIn } from '../../client/calls/confirmation.ts'
import { acrossConnections } from '../../client/calls/consumer-list.ts'
import { IF_MISSING, type UndoOptions } from '../../client/calls/history.ts'
import type { TransactionView } from '../../client/calls/transaction-view.ts'
import type { Client } from '../../client/client.ts'
import { durable } from '../../client/durable.ts'
import { internalsOf } from '../../client/session/client-internals.ts'
import { except } from '../../client/session/reply-error.ts'
import { repeatLostWrite } from '../../client/settings/change/repeated-write.ts'
import { editedValue } from '../../client/settings/edited-value.ts'
import { hasCode, reasonIn, ZooKeeperError } from '../../model/errors.ts'
import { formatId } from '../../model/ids.ts'
import type { Verdict } from '../../model/messages/consumers.ts'
import { PEER_PATHS } from '../../model/messages/peer-paths.ts'
import { CHECK_MS } from '../../model/timing.ts'
import { nameOf, parentOf } from '../../model/tree/path.ts'
import { aclFor } from '../../recipes/lease/protection.ts'
import { Refusal } from './http-answers.ts'
import type { Changed, Failure } from './page/answers.ts'
import { badParameter, pathIn, wholeNumberIn, zxidIn } from './parameters.ts'
import { type QueueChange, queueChanges, type Written } from './queue-changes.ts'
import { trigger } from './schedule-changes.ts'
import { meaningsOf } from './typed-paths.ts'

/** A value of 4 MiB in base64. The peer's own limit is usually lower. */
const BODY_BYTES_MAX = Math.ceil((4 * 1024 * 1024) / 3) * 4
/** How long the ensemble has for a whole check or confirmation. The instances have `CHECK_MS` of it. */
const ENSEMBLE_MS = CHECK_MS + 3000
/** The end of a close waits for the store. After this time it goes on in the background. */
const CLOSE_TIMEOUT_MS = 100
/** After this time the operator learns that the store lacks the change. */
const STORE_WAIT_MS = 1000
const ATTEMPTS_KEPT = 1000

interface Change extends QueueChange {
  readonly value: Uint8Array
}

/** A change whose parameters are valid. */
interface Plan {
  /** The new data of the znode, for the check. Null deletes it. A change of a queue has none. */
  readonly data?: Uint8Array | null
  write(): Promise<Awaited<Written>>
}

const plans = new Map<string, (change: Change) => Plan | Promise<Plan>>([
  ['create', planCreate],
  ['set', change => planReplace(change, change.value, view => view.set(change.path, change.value))],
  ['delete', change => planReplace(change, null, view => view.delete(change.path))],
  ['restore', planRestore],
  ['trigger', change => ({ write: () => trigger(change) })],
  ...Object.entries(queueChanges).map(
    ([name, write]) => [name, (change: Change) => ({ write: () => write(change) })] as const,
  ),
])

/** A failure has the objections of the instances. */
type Outcome = Changed | Failure | Verdict

export class Changes {
  /** The changes that are in flight or have taken effect, by the id of their attempt. The oldest come first. */
  readonly #attempts = new Map<string, Promise<Outcome>>()

  /** @param body the request's body, if a framework has read it. */
  async apply(
    openClient: () => Promise<Client>,
    name: string,
    query: URLSearchParams,
    request: IncomingMessage,
    body: unknown,
  ): Promise<Outcome> {
    if (!plans.has(name) && name !== 'check') throw new Refusal(404, 'NOT_FOUND', 'There is no such change.')
    const path = pathIn(query)
    // Reading such a path could start a backup.
    if (path.startsWith(PEER_PATHS)) throw badParameter(`${path} belongs to the peer, and cannot be changed.`)
    const sent = bytesOf(typeof body === 'string' ? body : await bodyOf(request))
    return this.#once(query.get('attempt'), async () => {
      const zk = await openClient()
      try {
        const value =
          name === 'set' || name === 'check' ? await acrossConnections(() => editedValue(zk, path, sent)) : sent
        if (name === 'check') return await check(zk, await proposed(zk, path, value))
        const meanings = query.has('typed') ? await meaningsOf(zk, path, query.get('name')) : [{ path }]
        if (meanings.length > 1) return { code: 'AMBIGUOUS', message: 'This may be a path or a key.', meanings }
        return await perform(name, { zk, path: meanings[0]!.path, query, value })
      } finally {
        // A session that cannot close expires.
        await except('CONNECTION_LOSS', zk.close({ timeout: CLOSE_TIMEOUT_MS }))
      }
    })
  }

  #once(attempt: string | null, act: () => Promise<Outcome>): Promise<Outcome> {
    if (attempt === null) return act()
    const outcome = this.#attempts.getOrInsertComputed(attempt, () => act())
    if (this.#attempts.size > ATTEMPTS_KEPT) this.#attempts.delete(this.#attempts.keys().next().value!)
    const forget = () => this.#attempts.delete(attempt)
    outcome.then(each => 'code' in each && forget(), forget)
    return outcome
  }
}

async function perform(name: string, change: Change): Promise<Changed | Failure> {
  const { zk, path, query } = change
  const plan = async (each: Change) => plans.get(name)!(each)
  const { data, write: first } = await plan(change)
  const again = { ...change, query: new URLSearchParams([...query, ['again', 'true'], ['attempt', '']]) }
  // Only a change of a znode can tell whether its lost write has taken effect.
  const write =
    data === undefined ? first : () => repeatLostWrite(async loss => (loss ? (await plan(again)).write() : first()))
  if (data === undefined || query.has('anyway')) return { path, ...(await writeAndStore(zk, write)) }
  const znode = await proposed(zk, path, data)
  if (!query.has('checked')) {
    const verdict = await check(zk, znode)
    const objections = objectionsOf(verdict)
    if (objections.length > 0) return { code: 'NOT_ACCEPTED', message: objections.join('; '), verdict }
  }
  const written = await writeAndStore(zk, write)
  return { path, ...written, ...(await confirm(zk, znode)) }
}

type Proposed = ChangedZnode & { readonly data: Uint8Array | null }

async function proposed(zk: Client, path: string, data: Uint8Array | null): Promise<Proposed> {
  if (data === null) return { path, data, fields: [] }
  const before = await acrossConnections(() => except(['NO_NODE', 'NO_AUTH'], zk.get(path)))
  return { path, data, fields: changedFields(settingIn(before?.value), settingIn(data)) }
}

/** Never rejects with an error of the ensemble, because the change is made. */
async function confirm(zk: Client, znode: Proposed): Promise<Pick<Changed, 'unconfirmed'>> {
  const { path, data } = znode
  const signal = AbortSignal.timeout(ENSEMBLE_MS)
  const isStillInTree = async (): Promise<boolean> => {
    const found = await except('NO_NODE', zk.get(path, { signal }))
    return found && data ? Buffer.compare(found.value ?? Buffer.of(), data) === 0 : !found && !data
  }
  const change = { path, isRecursive: false, zxid: internalsOf(zk).lastZxidSeen(), znodes: [znode] }
  try {
    const options = { timeoutMs: CHECK_MS, signal, isStillInTree, mayBeUnused: true }
    const { instances, problems, leftOut } = await confirmChange(zk, change, options)
    // Most znodes are no settings. But a member that is left out may be the only one that follows this znode.
    const unconfirmed = [...(instances.length > 0 ? problems : []), ...leftOut]
    return unconfirmed.length > 0 ? { unconfirmed } : {}
  } catch (error) {
    if (!(error instanceof ZooKeeperError)) throw error
    // The operator may not ask the instances, or the server cannot. The check has said so.
    if (hasCode(error, 'NO_AUTH') || hasCode(error, 'UNIMPLEMENTED')) return {}
    return {
      unconfirmed: [signal.aborted ? `the ensemble has not answered within ${ENSEMBLE_MS} ms` : reasonIn(error)],
    }
  }
}

/** Resolves once the change is made. */
async function writeAndStore(zk: Client, write: Plan['write']): Promise<Omit<Changed, 'path'>> {
  let made: { readonly count: number | undefined } | undefined
  const work = async (): Promise<void> => {
    made = { count: (await write()) ?? undefined }
  }
  const warning = await durable(zk, work, { timeout: STORE_WAIT_MS }).catch(error => {
    if (made === undefined || hasCode(error, 'WRITES_LOST')) throw error
    if (hasCode(error, 'UNIMPLEMENTED')) return undefined
    return hasCode(error, 'STORE_FAILED') ? reasonIn(error) : 'the ensemble has not answered in time after the change'
  })
  return { count: made!.count, warning: warning ?? undefined }
}

async function check(zk: Client, znode: Proposed): Promise<Verdict> {
  const { path, data } = znode
  const signal = AbortSignal.timeout(ENSEMBLE_MS)
  try {
    const checked = await checkChange(zk, path, [znode], { timeoutMs: CHECK_MS, signal })
    const { instances, cannotAsk, hasDrops, ...verdict } = checked
    // Most znodes are no settings, and one that no instance uses is safe to delete.
    const isUseExpected = data !== null && (instances.length > 0 || verdict.unanswered.length > 0)
    return isUseExpected ? verdict : { ...verdict, unused: [], warnings: [...verdict.unused, ...verdict.warnings] }
  } catch (error) {
    if (!signal.aborted) throw error
    return {
      refusals: [],
      unanswered: [`the ensemble has not answered within ${ENSEMBLE_MS} ms`],
      unused: [],
      warnings: [],
    }
  }
}

/** ZooKeeper inherits no ACL, and an open child would show its value to every client. */
function planCreate(change: Change): Plan {
  const { zk, path, query, value } = change
  if (nameOf(path).trim() !== nameOf(path)) throw badParameter('A name cannot begin or end with white space.')
  const write = async (): Promise<void> => {
    const acl = await aclFor(zk, parentOf(path), undefined, undefined)
    try {
      await zk.create(path, value, { acl, parents: query.has('parents') })
    } catch (error) {
      if (hasCode(error, 'NO_NODE'))
        throw new ZooKeeperError('NO_NODE', `The parent ${parentOf(path)} does not exist`, { path })
      if (!hasCode(error, 'NODE_EXISTS') || !(await isCreated(change, value))) throw error
    }
  }
  return { data: value, write }
}

/** Whether an earlier attempt has created the znode. */
async function isCreated({ zk, path, query }: Change, data: Uint8Array): Promise<boolean> {
  const found = query.has('again') ? await except(['NO_NODE', 'NO_AUTH'], zk.get(path, { fresh: true })) : undefined
  return found !== undefined && Buffer.compare(found.value ?? new Uint8Array(), data) === 0
}

function planReplace(
  { zk, path, query }: Change,
  data: Uint8Array | null,
  step: (view: TransactionView<Uint8Array>) => void,
): Plan {
  const [version, mzxid] = [wholeNumberIn(query, 'version'), query.get('mzxid')]
  if (version === undefined || version === -1 || mzxid === null)
    throw badParameter('A change must give the version and the mzxid that it replaces.')
  const replace = async (view: TransactionView<Uint8Array>): Promise<number> => {
    // The commit fails if the znode has changed since this read, so the stat that follows holds at the commit too.
    const present = (await view.get(path)) ?? new Uint8Array()
    const stat = await zk.exists(path, { fresh: true })
    if (stat?.version === version && formatId(stat.mzxid) === mzxid) {
      step(view)
      return 1
    }
    // An earlier attempt may have gone to another server. Unless the page knows of one, another client has done it.
    const isDone = stat === undefined ? data === null : data !== null && Buffer.compare(present, data) === 0
    if (isDone && query.has('attempt')) return query.has('again') ? 1 : 0
    if (stat === undefined) throw new ZooKeeperError('NO_NODE', `Another client has deleted ${path}`, { path })
    throw overtaken(path)
  }
  return { data, write: () => zk.transact(replace) }
}

/** Goes back to the value at `zxid`. Without a version, the operator has seen that the znode is deleted. */
async function planRestore(change: Change): Promise<Plan> {
  const { zk, path, query } = change
  const zxid = zxidIn(query)
  const past = zxid === undefined ? undefined : await zk.getAt(path, zxid)
  if (zxid === undefined || past === undefined) throw badParameter('Give a zxid at which the znode existed.')
  const data = past.value ?? new Uint8Array()
  if (query.has('version')) return planReplace(change, data, view => view.set(path, past.value))
  if (await isCreated(change, data)) return { write: async () => {} }
  if (await zk.exists(path, { fresh: true })) throw overtaken(path)
  if (past.stat.ephemeralOwner !== 0n) throw badParameter('An ephemeral znode cannot be restored.')
  const options: UndoOptions = { [IF_MISSING]: true }
  return { data, write: async () => void (await zk.restoreAt(path, zxid, options)) }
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
