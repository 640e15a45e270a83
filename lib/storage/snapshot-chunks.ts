/**
 * Converts a tree held as values to snapshot chunks and back.
 * Every store uses the same order: znodes by the bytes of their path, then sessions by id. So one state gives the same
 * chunks everywhere.
 */
import { decodeSnapshotChunk, SnapshotChunkWriter } from '../model/codec/snapshot-chunk.ts'
import { decodeSession, decodeZnode, encodeSession, encodeZnode, SharedParts } from '../model/codec/tree-codec.ts'
import type { SessionId } from '../model/ids.ts'
import type { SessionRecord } from '../model/tree/session-record.ts'
import type { Znode } from '../model/tree/znode.ts'
import { withLimitedGarbage } from '../platform/memory/garbage-limit.ts'

/**
 * The chunks of a snapshot, each of at most 256 KiB unless one entry is larger.
 * @example const chunks = { [Symbol.asyncIterator]: () => chunksOf([...nodes], [...sessions.values()]) }
 */
export function chunksOf(
  nodes: readonly (readonly [path: string, znode: Znode])[],
  sessions: readonly SessionRecord[],
): AsyncGenerator<Uint8Array, void, undefined> {
  return chunksOfSorted(inPathOrder(nodes), sessions)
}

/** As `chunksOf`, for znodes that come in the order of their paths. It holds one chunk at a time. */
export function chunksOfSorted(
  nodes: Iterable<readonly [path: string, znode: Znode]>,
  sessions: readonly SessionRecord[],
): AsyncGenerator<Uint8Array, void, undefined> {
  return withLimitedGarbage(encodedChunks(nodes, sessions))
}

async function* encodedChunks(
  nodes: Iterable<readonly [path: string, znode: Znode]>,
  sessions: readonly SessionRecord[],
): AsyncGenerator<Uint8Array, void, undefined> {
  const writer = new SnapshotChunkWriter()
  for (const [path, node] of nodes) {
    const full = writer.add('node', path, encodeZnode(node))
    if (full !== undefined) yield full
  }
  for (const record of [...sessions].sort((a, b) => (a.session < b.session ? -1 : 1))) {
    const full = writer.add('session', record.session, encodeSession(record))
    if (full !== undefined) yield full
  }
  const rest = writer.end()
  if (rest !== undefined) yield rest
}

/**
 * Collects the tree from the chunks of a snapshot.
 * @example for await (const chunk of snapshot.chunks) receiver.write(chunk)
 */
export class SnapshotReceiver {
  readonly nodes = new Map<string, Znode>()
  readonly sessions = new Map<SessionId, SessionRecord>()
  readonly #acls = new SharedParts()

  /** Throws DATA_CORRUPT or DATA_TOO_NEW. */
  write(chunk: Uint8Array): void {
    for (const { kind, key, value } of decodeSnapshotChunk(chunk)) {
      if (kind === 'node') this.nodes.set(key, decodeZnode(value, this.#acls))
      else this.sessions.set(key as SessionId, decodeSession(value))
    }
  }
}

/** The most entries that one call of `sort` gets. */
const RUN_LENGTH = 4096
const SAMPLES = 31

type Entry = readonly [path: string, value: unknown]

/**
 * A lazy quicksort that splits only the part that is read next. Sorting a million paths at once would block the event
 * loop for seconds. Each path occurs once. Paths have no surrogates, so they compare as their UTF-8 bytes do.
 */
export function* inPathOrder<T extends Entry>(entries: readonly T[]): Generator<T, void, undefined> {
  const parts = [entries]
  for (let part = parts.pop(); part !== undefined; part = parts.pop()) {
    if (part.length <= RUN_LENGTH) yield* [...part].sort(([a], [b]) => (a < b ? -1 : 1))
    else parts.push(...halvesOf(part))
  }
}

function halvesOf<T extends Entry>(part: readonly T[]): [later: T[], earlier: T[]] {
  const samples = Array.from({ length: SAMPLES }, (_, n) => part[Math.floor((n * part.length) / SAMPLES)]![0])
  const middle = samples.sort()[SAMPLES >> 1]!
  const halves: [T[], T[]] = [[], []]
  for (const entry of part) halves[entry[0] < middle ? 1 : 0].push(entry)
  return halves
}
