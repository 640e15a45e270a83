/** Warns once of a client that opens the same paths again and again, as a handler does that never closes its mirror. */
import type { ClientInternals } from '../session/client-internals.ts'

/** The first mirror of each path does not count, because a service may have one for each tenant. */
const DUPLICATES_MAX = 1000

const clients = new WeakMap<object, { readonly byPath: Map<string, number>; total: number; hasWarned: boolean }>()

/** Counts an open mirror until the returned function is called. */
export function countOpen(internals: Pick<ClientInternals, 'warn'>, path: string): () => void {
  const open = clients.getOrInsertComputed(internals, () => ({
    byPath: new Map<string, number>(),
    total: 0,
    hasWarned: false,
  }))
  const add = (count: number): void => {
    open.total += count
    open.byPath.set(path, (open.byPath.get(path) ?? 0) + count)
    if (open.byPath.get(path) === 0) open.byPath.delete(path)
  }
  add(1)
  if (!open.hasWarned && open.total - open.byPath.size >= DUPLICATES_MAX) {
    open.hasWarned = true
    const what = `${open.total} mirrors, shared values or maps are open, and each follows every write to its path`
    internals.warn(`${what}. Open a path once, and not for each request, or close it after use`, { path })
  }
  return () => add(-1)
}
