/**
 * Calls that refuse only after a `sync`, since their replica may lack a write that another client has awaited.
 * - A call that is admitted at once sends no `sync`.
 * - Calls share only a `sync` that is sent after they began, and only reads that begin after its answer.
 */
import { internalsOf } from '../../client/session/client-internals.ts'
import { type ErrorCode, hasCode } from '../../model/errors.ts'
import { untilRemoved } from './abandoned.ts'
import { PerPath } from './per-path.ts'
import { answered, unlessAborted, type WaitOptions, withLimits } from './scope.ts'
import type { AnyClient } from './znodes.ts'

const syncs = new PerPath<() => Promise<object>>()

/**
 * @param paths of the wait queues
 * @param admits shares its reads with the calls that have the same `owner`
 */
export async function admitsFreshly(
  zk: AnyClient,
  paths: readonly string[],
  session: object,
  signal: AbortSignal,
  admits: (owner: object) => Promise<boolean>,
): Promise<boolean> {
  await untilRemoved(zk, paths, signal)
  if (await admits(session)) return true
  const key = { zk, owner: session, path: '/' }
  return admits(
    await syncs.use(
      key,
      unused => sharedSync(zk, unused),
      sync => unlessAborted(signal, sync()),
    ),
  )
}

/** Repeats `attempt` once, after a `sync`, if it rejects with one of these codes. */
export async function retryFreshly<R>(
  zk: AnyClient,
  signal: AbortSignal,
  codes: readonly ErrorCode[],
  attempt: () => Promise<R>,
): Promise<R> {
  try {
    return await attempt()
  } catch (error) {
    if (signal.aborted || !codes.some(code => hasCode(error, code))) throw error
  }
  await answered(internalsOf(zk), signal, () => zk.sync('/', { signal }))
  return attempt()
}

/** `withLimits` for a wait that begins with a read. With `timeout: 0`, it gives up only after a `sync`. */
export function withFreshLimits<R>(
  zk: AnyClient,
  what: string,
  options: WaitOptions,
  work: (signal: AbortSignal) => Promise<R>,
): Promise<R> {
  const internals = internalsOf(zk)
  return withLimits(internals, what, options, signal => {
    if (options.timeout !== 0) return work(signal)
    const attempt = () => withLimits(internals, what, { signal, timeout: 0 }, work)
    return retryFreshly(zk, signal, ['OPERATION_TIMEOUT'], attempt)
  })
}

/** Has one `sync` in flight at a time. Each resolves with an object of its own. */
function sharedSync(zk: AnyClient, signal: AbortSignal): () => Promise<object> {
  let last: Promise<object> | undefined
  let next: Promise<object> | undefined
  const send = async (): Promise<object> => {
    ;[last, next] = [next, undefined]
    await answered(internalsOf(zk), signal, () => zk.sync('/', { signal }))
    return {}
  }
  return () => {
    next ??= Promise.allSettled([last]).then(send)
    return next
  }
}
