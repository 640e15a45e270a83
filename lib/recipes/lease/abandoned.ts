/**
 * The znodes that a call leaves behind when it times out or is aborted. The call does not wait for their removal.
 * A later call of that client that may not wait would take them for another process's, so it awaits the removal first.
 */
import { type ClientInternals, chrootOf, internalsOf } from '../../client/session/client-internals.ts'
import { unlessAborted } from './scope.ts'
import type { AnyClient } from './znodes.ts'

/** The removals in flight, by the server path of the wait queue. None of them rejects. */
const removals = new WeakMap<ClientInternals, Map<string, Set<Promise<void>>>>()

/** Notes a removal in flight for the wait queues at `paths`. If it fails, the znodes go with their session. */
export function noteRemoval(zk: AnyClient, paths: readonly string[], removal: Promise<unknown>): void {
  const byPath = removals.getOrInsertComputed(internalsOf(zk), () => new Map())
  for (const path of paths) {
    const key = chrootOf(zk) + path
    const pending = byPath.getOrInsertComputed(key, () => new Set())
    const forget = (): void => {
      pending.delete(ended)
      if (pending.size === 0) byPath.delete(key)
    }
    const ended: Promise<void> = removal.then(forget, forget)
    pending.add(ended)
  }
}

/** Resolves when the removals that are in flight now have ended. Undefined if there is none. Rejects at the signal. */
export function untilRemoved(
  zk: AnyClient,
  paths: readonly string[],
  signal: AbortSignal,
): Promise<unknown> | undefined {
  const byPath = removals.get(internalsOf(zk))
  const pending = paths.flatMap(path => [...(byPath?.get(chrootOf(zk) + path) ?? [])])
  return pending.length === 0 ? undefined : unlessAborted(signal, Promise.all(pending))
}
