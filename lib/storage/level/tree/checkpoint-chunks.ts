/**
 * Encodes the changes of a checkpoint as snapshot chunks: znodes in the order of their paths, then sessions.
 * An empty value means "deleted". It yields to other work between slices.
 */
import { SnapshotChunkWriter, type SnapshotEntryKind } from '../../../model/codec/snapshot-chunk.js'
import { encodeSession, encodeZnode } from '../../../model/codec/tree-codec.js'
import type { ReplicaChanges } from '../../../model/tree/replica-image.js'
import type { TimeSlice } from '../leveldb/time-slice.js'

/** Limits of one slice, in entries and bytes of values, so that other work waits about 2 ms at most. */
export const SLICE_ENTRIES = 500
export const SLICE_BYTES = 256 * 1024
const SORTED_AT_ONCE = 2048
const NOTHING = new Uint8Array(0)

export async function* chunksOfChanges(
  changes: ReplicaChanges,
  slice: TimeSlice,
): AsyncGenerator<Uint8Array, void, undefined> {
  const paths = await sorted([...changes.nodes.keys()], slice)
  const writer = new SnapshotChunkWriter()
  let entries = 0
  let bytes = 0
  let newest = 0
  const add = (kind: SnapshotEntryKind, key: string, value: Uint8Array) => {
    entries++
    newest = value.length
    bytes += newest
    return writer.add(kind, key, value)
  }
  function* encoded() {
    for (const path of paths) {
      const znode = changes.nodes.get(path)
      yield add('node', path, znode === undefined ? NOTHING : encodeZnode(znode))
    }
    for (const [id, session] of changes.sessions) {
      yield add('session', id, session === undefined ? NOTHING : encodeSession(session))
    }
  }
  for (const full of encoded()) {
    if (full !== undefined) {
      yield full
      slice.begin()
    }
    if (entries >= SLICE_ENTRIES || bytes >= SLICE_BYTES) {
      const chunk = writer.end()
      if (chunk !== undefined) yield chunk
      entries = 0
      bytes = 0
      await slice.next()
    } else if (slice.isOver(newest)) {
      await slice.next()
    }
  }
  const rest = writer.end()
  if (rest !== undefined) yield rest
}

/** A merge sort, since `sort` would hold the event loop for 100 ms with the paths of a large checkpoint. */
async function sorted(paths: string[], slice: TimeSlice): Promise<string[]> {
  if (paths.length <= SORTED_AT_ONCE) return paths.sort()
  const half = paths.length >> 1
  const left = await sorted(paths.slice(0, half), slice)
  const right = await sorted(paths.slice(half), slice)
  for (let l = 0, r = 0, at = 0; at < paths.length; at++) {
    const isLeft = r === right.length || (l < left.length && left[l]! < right[r]!)
    paths[at] = isLeft ? left[l++]! : right[r++]!
    if (slice.isOver(0)) await slice.next()
  }
  return paths
}
