/**
 * `tryAcquire` refuses only after a `sync`. This client's replica may lack a release that another client has awaited.
 * - A call that is admitted at once sends no `sync`.
 * - Calls share only a `sync` that is sent after they began, and only reads that begin after its answer.
 */
import { internalsOf } from '../../client/session/client-internals.ts'
import { PerPath } from './per-path.ts'
import { answered, unlessAborted } from './scope.ts'
import type { AnyClient } from './znodes.ts'

const syncs = new PerPath<() => Promise<object>>()

/** @param admits shares its reads with the calls that have the same `owner` */
export async function admitsFreshly(
  zk: AnyClient,
  session: object,
  signal: AbortSignal,
  admits: (owner: object) => Promise<boolean>,
): Promise<boolean> {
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
