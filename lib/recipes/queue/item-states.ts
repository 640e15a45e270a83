/**
 * Reads the state of items that the caller does not hold, and has the steps that remove one.
 * A read may be outdated. So those steps fail if a taker has the item, or if it has left the state that was read.
 */
import { type MultiOp, op, type ReadValue } from '../../client/calls/transaction.ts'
import { internalsOf } from '../../client/session/client-internals.ts'
import { raw } from '../../client/values/codec.ts'
import type { Stat } from '../../client/values/stat.ts'
import { type ErrorCode, hasCode, ZooKeeperError } from '../../model/errors.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { joinPath } from '../../model/tree/path.ts'
import { callsAtOnce } from '../lease/concurrency-limit.ts'
import { answered } from '../lease/scope.ts'
import { childrenOf } from '../lease/znodes.ts'
import { batchBytesMax, inTurns, stepBytes } from './batches.ts'
import type { QueueContext } from './queue-context.ts'
import { delayOf, hashOf, type QueueLayout } from './queue-layout.ts'

/** The state of an item of a `Queue`. */
export type ItemStatus = 'waiting' | 'delayed' | 'running' | 'dead'

export interface ItemState {
  readonly id: string
  /** Undefined if its entry is gone. */
  readonly status: ItemStatus | undefined
  readonly entry: Stat | undefined
  /** The name of its lease's znode, if it has a key or comes from `withLease`. kazoo's takers have none. */
  readonly lease: string | undefined
  readonly lock: Stat | undefined
  /** The name of its taker, if it is running. */
  readonly taker: string | undefined
  readonly hasLetter: boolean
  /** Its name in `delayed/`. */
  readonly delay: string | undefined
  /** Its znode in `returned/`. */
  readonly record: ReadValue<Uint8Array> | undefined
  /** Its znode in `keys/`. Undefined if it has no key, or a later item has the key. */
  readonly pointer: ReadValue<Uint8Array> | undefined
}

export type ReadContext = Pick<QueueContext, 'zk' | 'layout'>

const READS_PER_ITEM = 4
const ITEMS_AT_ONCE = 250
const CONFLICTS: readonly ErrorCode[] = ['NO_NODE', 'NODE_EXISTS', 'NOT_EMPTY', 'BAD_VERSION']

/** Whether a `multi` has failed because the tree has changed since a read. Its first step is the caller's own. */
export function isConflict(error: unknown): boolean {
  return CONFLICTS.some(code => hasCode(error, code)) && ((error as ZooKeeperError).index ?? 0) > 0
}

/** The result of a step of `multiRead`. Undefined for a missing znode. Throws any other error. */
export function unlessMissing<R>(result: R | ZooKeeperError): R | undefined {
  if (!(result instanceof ZooKeeperError)) return result
  if (result.code !== 'NO_NODE') throw result
  return undefined
}

/** @param delays by item, if the caller has listed them. It gets those that this call lists. */
export async function readStates(
  context: ReadContext,
  ids: readonly string[],
  signal: AbortSignal,
  delays = new Map<string, string>(),
): Promise<ItemState[]> {
  const { zk, layout } = context
  const bytes = READS_PER_ITEM * stepBytes(zk, layout.root)
  const states: ItemState[] = []
  const size = callsAtOnce(internalsOf(zk), Math.min(ITEMS_AT_ONCE, Math.floor(batchBytesMax(zk) / bytes)))
  for (let at = 0; at < ids.length; at += size)
    states.push(...(await readSome(context, ids.slice(at, at + size), signal)))
  const lacksDelay = ({ status, delay }: ItemState): boolean => status === 'delayed' && delay === undefined
  if (states.some(state => lacksDelay(state) && !delays.has(state.id))) {
    await inTurns(zk, await childrenOf(zk, layout.delayed, signal, false), names => {
      for (const name of names) delays.set(delayOf(name).id, name)
    })
  }
  return states.map(state => (lacksDelay(state) ? { ...state, delay: delays.get(state.id) } : state))
}

async function readSome(
  { zk, layout }: ReadContext,
  ids: readonly string[],
  signal: AbortSignal,
): Promise<ItemState[]> {
  const steps = ids.flatMap(id => [
    ...(hashOf(id) === undefined ? [] : [op.get(layout.pointer(id))]),
    ...[layout.lock(id), layout.letter(id), layout.record(id)].map(path => op.get(path)),
  ])
  // A step of `multiRead` would fetch each value. The entries come first: a pointer that outlasts one has no item.
  const [entries, results] = await answered(internalsOf(zk), signal, () =>
    Promise.all([
      Promise.all(ids.map(id => zk.exists(layout.entry(id), { signal }))),
      zk.withCodec(raw).multiRead(steps, { signal }),
    ]),
  )
  let at = 0
  const next = () => unlessMissing(results[at++]!)
  const states = ids.map((id, index): ItemState => {
    const entry = entries[index]
    const pointer = hashOf(id) === undefined ? undefined : next()
    const [lock, hasLetter, record] = [next(), next() !== undefined, next()]
    const isParked = lock?.stat.ephemeralOwner === 0n
    const status = entry && (hasLetter ? 'dead' : isParked ? 'delayed' : lock ? 'running' : 'waiting')
    const text = lock?.value?.length ? new TextDecoder().decode(lock.value) : undefined
    const [delay, taker] = isParked ? [text, undefined] : [undefined, text]
    return { id, status, entry, lease: undefined, lock: lock?.stat, taker, hasLetter, delay, record, pointer }
  })
  return Promise.all(states.map(state => (state.pointer ? withLease({ zk, layout }, state, signal) : state)))
}

/** Adds the lease of a running item. If that has ended meanwhile, it reads the item again. */
export async function withLease(context: ReadContext, state: ItemState, signal: AbortSignal): Promise<ItemState> {
  const { zk, layout } = context
  if (state.status !== 'running' || state.lease !== undefined) return state
  const [lease] = await childrenOf(zk, layout.entry(state.id), signal)
  if (lease !== undefined) return { ...state, lease }
  const lock = await answered(internalsOf(zk), signal, () => zk.exists(layout.lock(state.id), { signal }))
  // An item that has lost its lease meanwhile would look like one of kazoo.
  if (lock?.czxid === state.lock!.czxid) return state
  return withLease(context, (await readStates(context, [state.id], signal))[0]!, signal)
}

/** The zxid of the last write that gave an item a value. */
export function revisionOf(entry: Stat, pointer: ReadValue<Uint8Array> | undefined): bigint {
  return pointer?.stat.mzxid ?? entry.czxid
}

/** Removes an item that has no lease, and leaves its key. */
export function removalSteps(layout: QueueLayout, item: ItemState, acl: Acl): MultiOp<Uint8Array>[] {
  const { id, entry, lock, hasLetter, delay, record } = item
  return [
    ...(hasLetter ? [op.delete(layout.letter(id))] : []),
    ...(delay === undefined ? [] : [op.delete(joinPath(layout.delayed, delay))]),
    // ZooKeeper cannot check that a znode is missing. This step fails if a taker has locked the item.
    ...(lock === undefined ? [op.create<Uint8Array>(layout.lock(id), undefined, { ephemeral: true, acl })] : []),
    ...(entry === undefined ? [] : [op.delete(layout.entry(id))]),
    op.delete(layout.lock(id)),
    ...(record === undefined ? [] : [op.delete(layout.record(id))]),
  ]
}
