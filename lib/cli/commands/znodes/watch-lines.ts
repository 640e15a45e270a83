/**
 * The lines of `vivarium watch`: the differences between the states of a stream, or its events.
 * Memory stays bounded with a slow reader: it gets the latest state, or a `gap` in place of events.
 */
import { defer, map, merge, type Observable } from 'rxjs'
import type { Client } from '../../../client/client.ts'
import type { ZnodeEvent } from '../../../client/streams/streams.ts'
import type { Stat } from '../../../client/values/stat.ts'
import { joinPath } from '../../../model/tree/path.ts'

const EVENTS_WAITING_MAX = 100_000

interface Znode {
  readonly value?: Uint8Array | undefined
  readonly stat?: Stat
}
type Znodes = ReadonlyMap<string, Znode>
type Change = Znode & { readonly type: ZnodeEvent['type'] | 'present' | 'changed'; readonly path: string }
type WatchLine = Change | 'watching' | 'stale'

interface Reach {
  readonly recursive?: boolean
  readonly children?: boolean
}

export async function* stateLines(
  zk: Client,
  path: string,
  reach: Reach,
  signal: AbortSignal,
): AsyncGenerator<WatchLine> {
  let before: Znodes | undefined
  let wasStale = true
  for await (const { znodes, stale } of pulled(states$(zk, path, reach), signal, 1, [])) {
    if (before !== undefined) yield* differences(before, znodes)
    else for (const [path, znode] of sorted([...znodes])) yield { type: 'present', path, ...znode }
    if (stale !== wasStale) yield stale ? 'stale' : 'watching'
    before = znodes
    wasStale = stale
  }
}

export function eventLines(
  zk: Client,
  path: string,
  { recursive }: Reach,
  signal: AbortSignal,
): AsyncGenerator<WatchLine> {
  // Requests are answered in order, so the watch is set when this read returns.
  const ready$ = defer(() => zk.exists(path)).pipe(map(() => 'watching' as const))
  const lines$ = merge(zk.events$(path, { recursive }), ready$)
  return pulled<WatchLine>(lines$, signal, EVENTS_WAITING_MAX, [{ type: 'gap', path }])
}

function states$(zk: Client, path: string, reach: Reach): Observable<{ znodes: Znodes; stale: boolean }> {
  const state = (stale: boolean, znodes: [string, Znode][]) => ({ stale, znodes: new Map(znodes) })
  const child = (name: string): [string, Znode] => [joinPath(path, name), {}]
  if (reach.recursive) return zk.subtree$(path)
  if (reach.children) return zk.children$(path).pipe(map(({ stale, children }) => state(stale, children.map(child))))
  return zk.data$(path).pipe(map(({ stale, value, stat }) => state(stale, stat ? [[path, { value, stat }]] : [])))
}

/** In an order that could be replayed: children are deleted before their parent, and created after it. */
function* differences(before: Znodes, after: Znodes): Generator<Change> {
  const isSame = (path: string, by: 'czxid' | 'mzxid'): boolean =>
    before.has(path) && after.has(path) && before.get(path)!.stat?.[by] === after.get(path)!.stat?.[by]
  for (const [path] of sorted([...before].filter(([path]) => !isSame(path, 'czxid'))).reverse())
    yield { type: 'deleted', path }
  for (const [path, znode] of sorted([...after].filter(([path]) => !isSame(path, 'mzxid'))))
    yield { type: isSame(path, 'czxid') ? 'changed' : 'created', path, ...znode }
}

function sorted(znodes: [string, Znode][]): [string, Znode][] {
  return znodes.sort(([a], [b]) => (a < b ? -1 : 1))
}

/** Iterates a stream until the signal aborts. When `waitingMax` values are buffered, `instead` replaces them. */
async function* pulled<T>(source: Observable<T>, signal: AbortSignal, waitingMax: number, instead: T[]) {
  let waiting: T[] = []
  let failure: unknown
  let resume = (): void => undefined
  const wake = (): void => resume()
  const subscription = source.subscribe({
    next: value => {
      if (waiting.length >= waitingMax) waiting = [...instead]
      waiting.push(value)
      wake()
    },
    error: error => {
      failure = error
    },
  })
  subscription.add(wake)
  signal.addEventListener('abort', wake)
  try {
    while (!signal.aborted && (waiting.length > 0 || !subscription.closed)) {
      if (waiting.length > 0) yield* waiting.splice(0)
      else await new Promise<void>(resolve => (resume = resolve))
    }
    if (failure !== undefined) throw failure
  } finally {
    signal.removeEventListener('abort', wake)
    subscription.unsubscribe()
  }
}
