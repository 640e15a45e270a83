/**
 * The changes that the admin page makes: to a queue, to a schedule, and to one znode as `vivarium set` does.
 *
 * - The instances that follow the znode check the change, unless the operator has seen that they accept it (`checked`)
 *   or has overruled their objections (`anyway`). They always confirm it after the write.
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
import { checkChange, objectionsOf, type ProposedZnode, requireUnchanged } from '../../client/calls/change-check.ts'
import { confirmChange } from '../../client/calls/confirmation.ts'
import { acrossConnections } from '../../client/calls/consumer-list.ts'
import { IF_MISSING, type UndoOptions } from '../../client/calls/history.ts'
import type { Client } from '../../client/client.ts'
import { durable } from '../../client/durable.ts'
import { except } from '../../client/session/reply-error.ts'
import { proposed, ValueChange, type WholeValue } from '../../client/settings/change/value-change.ts'
import { editedValue } from '../../client/settings/edited-value.ts'
import { hasCode, reasonIn, ZooKeeperError } from '../../model/errors.ts'
import type { Verdict } from '../../model/messages/consumers.ts'
import { PEER_PATHS } from '../../model/messages/peer-paths.ts'
import { CHECK_MS } from '../../model/timing.ts'
import { nameOf, parentOf } from '../../model/tree/path.ts'
import { NEVER_ABORTS } from '../../platform/waits.ts'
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

/** A change of a znode whose parameters are valid. */
type Plan = Pick<WholeValue, 'data' | 'seen' | 'write'>

const plans = new Map<string, (change: Change) => Plan | Promise<Plan>>([
  ['create', planCreate],
  ['set', ({ query, value }) => ({ data: value, seen: seenIn(query) })],
  ['delete', ({ query }) => ({ data: null, seen: seenIn(query) })],
  ['restore', planRestore],
])

/** No instance checks these, and the server does not repeat them. */
const actions = new Map<string, (change: QueueChange) => Written>([
  ['trigger', trigger],
  ...Object.entries(queueChanges),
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
    if (!plans.has(name) && !actions.has(name) && name !== 'check')
      throw new Refusal(404, 'NOT_FOUND', 'There is no such change.')
    const path = pathIn(query)
    // Reading such a path could start a backup.
    if (path.startsWith(PEER_PATHS)) throw badParameter(`${path} belongs to the peer, and cannot be changed.`)
    const sent = bytesOf(typeof body === 'string' ? body : await bodyOf(request))
    return this.#once(query.get('attempt'), async () => {
      const zk = await openClient()
      try {
        const value =
          name === 'set' || name === 'check' ? await acrossConnections(() => editedValue(zk, path, sent)) : sent
        if (name === 'check') return await checkOnly(zk, path, value)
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
  const action = actions.get(name)
  if (action !== undefined) return { path, ...(await writeAndStore(zk, () => action(change))) }
  const plan = await plans.get(name)!(change)
  const edit = new ValueChange(zk, { ...plan, path, isInDoubt: query.has('again') })
  let failure: Failure | undefined
  const passes = async (znode: ProposedZnode): Promise<boolean> => {
    if (query.has('checked') || query.has('anyway')) return true
    const verdict = await check(zk, znode)
    const objections = objectionsOf(verdict)
    if (objections.length > 0) failure = { code: 'NOT_ACCEPTED', message: objections.join('; '), verdict }
    return failure === undefined
  }
  const written = await writeAndStore(zk, async () => {
    try {
      await edit.save(passes)
      return undefined
    } catch (error) {
      // The page knows of no earlier attempt, so another client has made the same change.
      const isOvertaken = hasCode(error, 'BAD_VERSION') || hasCode(error, 'NO_NODE')
      if (isOvertaken && plan.seen && query.has('attempt') && !edit.draft.isSent && !edit.draft.hasChanges) return 0
      throw error
    }
  })
  return failure ?? { path, ...written, ...(await confirm(zk, edit)) }
}

/** Never rejects with an error of the ensemble, because the change is made. */
async function confirm(zk: Client, edit: ValueChange): Promise<Pick<Changed, 'unconfirmed'>> {
  const signal = AbortSignal.timeout(ENSEMBLE_MS)
  const { written, isStillInTree } = edit.toConfirm(signal)
  try {
    const options = { timeoutMs: CHECK_MS, signal, isStillInTree, mayBeUnused: true }
    const { instances, problems, leftOut } = await confirmChange(zk, written, options)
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
async function writeAndStore(zk: Client, write: () => Promise<Awaited<Written>>): Promise<Omit<Changed, 'path'>> {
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

async function checkOnly(zk: Client, path: string, data: Uint8Array): Promise<Verdict> {
  const before = await acrossConnections(() => except(['NO_NODE', 'NO_AUTH'], zk.get(path)))
  return check(zk, proposed(path, data, before?.value))
}

async function check(zk: Client, znode: ProposedZnode): Promise<Verdict> {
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
function planCreate({ zk, path, query, value }: Change): Plan {
  if (nameOf(path).trim() !== nameOf(path)) throw badParameter('A name cannot begin or end with white space.')
  const write = async (): Promise<undefined> => {
    const acl = await aclFor(zk, parentOf(path), undefined, undefined)
    const created = await except('NO_NODE', zk.create(path, value, { acl, parents: query.has('parents') }))
    if (created === undefined)
      throw new ZooKeeperError('NO_NODE', `The parent ${parentOf(path)} does not exist`, { path })
  }
  return { data: value, write }
}

function seenIn(query: URLSearchParams): Plan['seen'] {
  const [version, mzxid] = [wholeNumberIn(query, 'version'), zxidIn(query, 'mzxid')]
  if (version === undefined || version === -1 || mzxid === undefined)
    throw badParameter('A change must give the version and the mzxid that it replaces.')
  return { version, mzxid }
}

/** Goes back to the value at `zxid`. Without a version, the operator has seen that the znode is deleted. */
async function planRestore({ zk, path, query }: Change): Promise<Plan> {
  const zxid = zxidIn(query)
  const past = zxid === undefined ? undefined : await acrossConnections(() => zk.getAt(path, zxid))
  if (zxid === undefined || past === undefined) throw badParameter('Give a zxid at which the znode existed.')
  if (query.has('version')) return { data: past.value, seen: seenIn(query) }
  if (past.stat.ephemeralOwner !== 0n) throw badParameter('An ephemeral znode cannot be restored.')
  const options: UndoOptions = { [IF_MISSING]: true }
  const write = async (): Promise<undefined> => {
    await requireUnchanged(zk, path, undefined, NEVER_ABORTS)
    await zk.restoreAt(path, zxid, options)
  }
  return { data: past.value, write }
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
