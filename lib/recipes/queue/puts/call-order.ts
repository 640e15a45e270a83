/**
 * Keeps the order of a client's calls on one queue, where it decides the result. Each call takes several requests.
 * Only calls that conflict wait for each other, so a `cancel` does not hold up the puts of other keys.
 */
import { chrootOf, internalsOf } from '../../../client/session/client-internals.ts'
import type { AnyClient } from '../../lease/znodes.ts'

/** A call is of the kinds `is`, and comes after the earlier calls of the kinds `after`. */
export interface Conflicts {
  readonly is: readonly string[]
  readonly after: readonly string[]
}

export const conflictsOf = {
  put: (hash: string | undefined): Conflicts =>
    hash === undefined
      ? { is: ['put'], after: ['purge'] }
      : { is: ['put', `put ${hash}`], after: ['purge', `cancel ${hash}`] },
  cancel: (hash: string): Conflicts => ({ is: [`cancel ${hash}`], after: [`put ${hash}`] }),
  purge: { is: ['purge'], after: ['put'] },
  pause: { is: ['pause'], after: ['resume'] },
  resume: { is: ['resume'], after: ['pause'] },
}

/** Of each client, by queue and kind: the ends of the calls in progress. */
const inProgress = new WeakMap<object, Map<string, Set<Promise<void>>>>()

/**
 * @param path of the entries of the queue
 * @param work gets the end of the earlier calls, if there are any, and a function that lets the later ones begin
 */
export async function inOrder<R>(
  zk: AnyClient,
  path: string,
  { is, after }: Conflicts,
  work: (earlier: Promise<unknown> | undefined, letPass: () => void) => Promise<R>,
): Promise<R> {
  const internals = internalsOf(zk)
  const calls = inProgress.getOrInsertComputed(internals, () => new Map())
  const keyOf = (kind: string): string => `${chrootOf(zk)}${path}\0${kind}`
  const earlier = after.flatMap(kind => [...(calls.get(keyOf(kind)) ?? [])])
  const { promise: ended, resolve: end } = Promise.withResolvers<void>()
  const keys = is.map(keyOf)
  for (const key of keys) calls.getOrInsert(key, new Set()).add(ended)
  const letPass = (): void => {
    for (const key of keys) if (calls.get(key)?.delete(ended) && calls.get(key)!.size === 0) calls.delete(key)
    end()
  }
  try {
    return await work(earlier.length === 0 ? undefined : Promise.all(earlier), letPass)
  } finally {
    letPass()
  }
}
