/**
 * Lets the calls of a client that find a znode missing at the same moment create theirs in one transaction.
 * - Calls for one path share one step, and the first of them is its creator.
 * - If the transaction is refused, each call goes on alone and gets its own error.
 * - Each call keeps its signal and its deadline. After those, its step may still take effect, but before later calls.
 */
import { ZooKeeperError } from '../../model/errors.ts'
import type { CreateRequest } from '../../model/messages/request.ts'
import { later, ZERO } from '../../model/zxid.ts'
import { waitFor } from '../../platform/waits.ts'
import type { CallScope } from '../session/session-types.ts'
import type { Stat } from '../values/stat.ts'
import type { Requests } from './requests.ts'
import type { Created } from './transaction.ts'

/** `no-parent`: some znode of the group lacks its parent. After that and `alone`, nothing was written. */
export type GroupedResult = Stat | 'exists' | 'no-parent' | 'alone'

interface Call {
  readonly scope: CallScope
  readonly resolve: (result: GroupedResult) => void
  readonly reject: (error: ZooKeeperError) => void
}

interface Group {
  readonly session: number
  readonly isDurable: boolean
  /** By server path, in the order of the calls. */
  readonly creates: Map<string, { readonly step: CreateRequest; readonly calls: Call[] }>
  bytes: number
}

const GROUP_MAX = { steps: 100, bytes: 128 * 1024 }

/** Of each client, the group that takes further calls until the next microtask. */
const open = new WeakMap<object, Group>()

/** @param path for errors, as the caller knows it */
export async function createInGroup(
  requests: Requests,
  path: string,
  step: CreateRequest,
  scope: CallScope,
): Promise<GroupedResult> {
  const { signal, deadline, span } = scope
  const ms = deadline - requests.clock.now()
  // A traced write carries the context of its own call.
  if (span !== undefined || signal?.aborted || ms <= 0) return 'alone'
  const group = groupFor(requests, step, scope)
  const create = group.creates.getOrInsertComputed(step.path, () => ({ step, calls: [] }))
  const answer = new Promise<GroupedResult>((resolve, reject) => create.calls.push({ scope, resolve, reject }))
  // The answer `alone` comes within this microtask, so a call without a group needs no timer.
  await undefined
  if (isAlone(group)) return answer
  const unknown = (code: ZooKeeperError['code'], why: string, cause: unknown) =>
    new ZooKeeperError(code, `create ${path}: ${why}`, { path, outcome: 'unknown', cause })
  const atLimit = (): never => {
    if (signal?.aborted) throw unknown('ABORTED', 'aborted by its signal', signal.reason)
    throw unknown('CONNECTION_LOSS', 'no answer within its timeout', undefined)
  }
  return waitFor<GroupedResult>(requests.clock, { ms, signal }, atLimit, (resolve, reject) => {
    answer.then(resolve, (error: ZooKeeperError) => reject(unknown(error.code, error.reason, error)))
    return undefined
  })
}

function groupFor(requests: Requests, { path, data }: CreateRequest, { session }: CallScope): Group {
  const bytes = path.length + (data?.length ?? 0)
  const { identity, isDurable } = requests
  const last = open.get(identity)
  if (last?.session === session && last.isDurable === isDurable) {
    if (last.creates.has(path)) return last
    last.bytes += bytes
    if (last.creates.size < GROUP_MAX.steps && last.bytes <= GROUP_MAX.bytes) return last
  }
  const group: Group = { session, isDurable, creates: new Map(), bytes }
  open.set(identity, group)
  void Promise.resolve().then(() => {
    if (open.get(identity) === group) open.delete(identity)
    return send(requests, group)
  })
  return group
}

function isAlone({ creates }: Group): boolean {
  return creates.size === 1 && creates.values().next().value!.calls.length === 1
}

async function send(requests: Requests, group: Group): Promise<void> {
  const creates = [...group.creates.values()]
  const all = creates.flatMap(({ calls }) => calls)
  if (isAlone(group)) return all[0]!.resolve('alone')
  const deadline = all.reduce((latest, { scope }) => Math.max(latest, scope.deadline), 0)
  const needs = { zxid: ZERO }
  const scope = { signal: undefined, deadline, session: group.session, needs, span: undefined }
  let resultOf: (index: number, isFirst: boolean) => GroupedResult
  try {
    const steps = creates.map(({ step }) => step)
    const results = (await requests.multi(steps, [...group.creates.keys()], scope)) as Created[]
    resultOf = (index, isFirst) => (isFirst ? results[index]!.stat : 'exists')
  } catch (error) {
    const { code, outcome, index: failed } = error as ZooKeeperError
    if (outcome === 'unknown') for (const { reject } of all) reject(error as ZooKeeperError)
    const others = code === 'NO_NODE' ? 'no-parent' : 'alone'
    resultOf = index => (code === 'NODE_EXISTS' && index === failed ? 'exists' : others)
  }
  for (const [index, { calls }] of creates.entries())
    for (const call of calls) {
      // Each call waits for the store at its own end.
      if (call.scope.needs !== undefined) call.scope.needs.zxid = later(call.scope.needs.zxid, needs.zxid)
      call.resolve(resultOf(index, call === calls[0]))
    }
}
