/**
 * `peer.view` of a peer in another thread. A look-up blocks on that thread, and is then cached until its znode changes.
 *
 * - The counter of a path is read before the call. So a change during the call makes the entry invalid.
 * - A call returns between two batches, when their changes are counted. So the view never shows a part of a txn.
 */
import type { Stat } from '../../client/values/stat.ts'
import { type ReplicaView, type ViewedZnode, withChildrenOf } from '../../host/clients/replica-view.ts'
import { hasCode } from '../../model/errors.ts'
import { withJsonForm } from '../../model/json-form.ts'
import type { Ask } from '../synchronous-reads.ts'
import { slotOf, ZXID_SLOT } from './change-counters.ts'

/** The cache is cleared when it is full. */
const CACHE_BYTES_MAX = 32 * 1024 * 1024
/** Estimates of the heap that an entry and a child's name take, without their content. */
const [ENTRY_BYTES, NAME_BYTES] = [640, 32]

interface Entry<Value> {
  readonly slot: number
  readonly count: number
  readonly bytes: number
  readonly value: Value
}

/** One kind of look-up. */
interface Table<Value> {
  readonly entries: Map<string, Entry<Value>>
  read(path: string): Value
  bytesOf(value: Value): number
}

export interface ThreadView {
  readonly view: ReplicaView
  /** Call it when the thread ends, with the view that it has left behind, if any. */
  end(last?: ReplicaView): void
}

export function threadView(ask: Ask, cacheBytesMax = CACHE_BYTES_MAX): ThreadView {
  let last: ReplicaView | undefined
  /** Undefined until the first look-up, so that a peer whose view is unused counts nothing. */
  let counters: Int32Array | undefined
  let cacheBytes = 0

  const zxids = table(() => ask('zxid'))
  const existing = table(path => ask('exists', path))
  const znodes = table(
    path => ask('get', path),
    znode => znode?.data?.length ?? 0,
  )
  const children = table(
    path => ask('children', path),
    (names = []) => names.reduce((sum, name) => sum + NAME_BYTES + name.length, 0),
  )

  function clear(): void {
    for (const { entries } of [zxids, existing, znodes, children]) entries.clear()
    cacheBytes = 0
  }

  function cached<Value>({ entries, read, bytesOf }: Table<Value>, path: string, ownSlot?: number): Value {
    counters ??= ask('countChanges')
    const known = entries.get(path)
    if (known !== undefined && Atomics.load(counters, known.slot) === known.count) return known.value
    if (typeof path !== 'string') return read(path)
    const slot = ownSlot ?? slotOf(path)
    const count = Atomics.load(counters, slot)
    const value = read(path)
    const bytes = ENTRY_BYTES + path.length + bytesOf(value)
    cacheBytes -= known?.bytes ?? 0
    if (cacheBytes + bytes > cacheBytesMax) clear()
    cacheBytes += bytes
    entries.set(path, { slot, count, bytes, value })
    return value
  }

  const find = (path: string): ViewedZnode | undefined => (last ? last.get(path) : cached(znodes, path))

  function currentStat(path: string, { stat }: ViewedZnode): Stat {
    try {
      return withChildrenOf(find(path)?.stat, stat)
    } catch (error) {
      // A result stays readable without the thread.
      if (hasCode(error, 'CLOSED') || hasCode(error, 'OPERATION_TIMEOUT')) return withJsonForm({ ...stat })
      throw error
    }
  }

  /** An object with a getter takes longer to make than the whole look-up. */
  const results = new WeakMap<ViewedZnode, ViewedZnode>()

  function resultOf(path: string, znode: ViewedZnode): ViewedZnode {
    const result = {
      data: znode.data,
      get stat() {
        return currentStat(path, znode)
      },
    }
    results.set(znode, result)
    return result
  }

  return {
    view: {
      get zxid() {
        return last?.zxid ?? cached(zxids, '', ZXID_SLOT)
      },
      get digest() {
        return last?.digest ?? ask('digest')
      },
      get: path => {
        const znode = find(path)
        return znode && (results.get(znode) ?? resultOf(path, znode))
      },
      exists: path => last?.exists(path) ?? cached(existing, path),
      children: path => (last ? last.children(path) : cached(children, path)?.slice()),
    },
    end(left) {
      last ??= left
      clear()
    },
  }
}

function table<Value>(read: Table<Value>['read'], bytesOf: Table<Value>['bytesOf'] = () => 0): Table<Value> {
  return { entries: new Map(), read, bytesOf }
}
