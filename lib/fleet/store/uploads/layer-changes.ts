/**
 * The changes of a backup's layers. They stay bytes, because they can be as many as the znodes of the base.
 * Each chunk is released when its last change has been read, so the changes and the restored tree share their room.
 */
import { Column } from '../../../core/table/column.ts'
import { SortedKeys } from '../../../core/table/sorted-keys.ts'
import { CborWriter } from '../../../model/codec/cbor-writer.ts'
import { SnapshotChunkReader, SnapshotChunkWriter } from '../../../model/codec/snapshot-chunk.ts'

/** The mean size of an entry, from which a buffer for each costs little. */
const LARGE_BYTES = 8192
const RELEASED = Buffer.alloc(0)

interface Change {
  readonly path: Buffer
  /** Empty for a deleted znode. */
  readonly value: Uint8Array
}

export class LayerChanges {
  readonly #chunks: Buffer[] = []
  readonly #paths = new SortedKeys(this.#chunks)
  /** For each chunk, how many of its changes are still to be read. */
  readonly #unread: number[] = []
  readonly #valueStarts = new Column()
  readonly #valueEnds = new Column()

  /** A later change of a path replaces an earlier one. */
  add(chunk: Uint8Array): void {
    const entry = new SnapshotChunkReader(chunk)
    const index = this.#chunks.push(entry.frame) - 1
    this.#unread.push(entry.count)
    while (entry.next()) {
      const key = this.#paths.add(index, entry.keyStart, entry.keyEnd)
      this.#valueStarts.set(key, entry.valueStart)
      this.#valueEnds.set(key, entry.valueEnd)
    }
  }

  /** The chunks of the changed tree. Call it once. @param base chunks in the order of their paths */
  async *appliedTo(base: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const writer = new SnapshotChunkWriter()
    const write = ({ path, value }: Change) => (value.length === 0 ? undefined : writer.addBytes('node', path, value))
    const changes = this.#inOrder()
    let next = changes.next().value
    /** Writes the changes before that path, or all that are left, until a chunk is full. */
    const writeChanges = (before?: Buffer): Uint8Array | undefined => {
      let full: Uint8Array | undefined
      for (; !full && next && (!before || next.path.compare(before) < 0); next = changes.next().value)
        full = write(next)
      return full
    }
    for await (const chunk of base) {
      for (const entry = new SnapshotChunkReader(chunk); entry.next();) {
        const path = entry.keyBytes()
        for (let full = writeChanges(path); full; full = writeChanges(path)) yield full
        const full = next?.path.equals(path) ? undefined : write({ path, value: entry.value() })
        if (full !== undefined) yield full
      }
    }
    for (let full = writeChanges(); full; full = writeChanges()) yield full
    const rest = writer.end()
    if (rest !== undefined) yield rest
  }

  /** The last change of each path. */
  *#inOrder(): Generator<Change, undefined, undefined> {
    const paths = this.#paths
    let before: Buffer | undefined
    for (const key of paths) {
      const index = paths.bufferOf(key)
      const chunk = this.#chunks[index]!
      if (--this.#unread[index]! === 0) this.#chunks[index] = RELEASED
      const path = chunk.subarray(paths.startOf(key), paths.endOf(key))
      if (before?.equals(path)) continue
      before = path
      yield { path, value: chunk.subarray(this.#valueStarts.get(key), this.#valueEnds.get(key)) }
    }
  }
}

/** The same entries, with large values in chunks of their own. One value that is read late then keeps no others. */
export function piecesOf(chunk: Uint8Array): Uint8Array[] {
  const entry = new SnapshotChunkReader(chunk)
  if (entry.count < 2 || chunk.length < entry.count * LARGE_BYTES) return [chunk]
  const pieces: Uint8Array[] = []
  while (entry.next()) {
    const writer = new SnapshotChunkWriter(undefined, new CborWriter(0))
    writer.addBytes('node', entry.keyBytes(), entry.value())
    pieces.push(writer.end()!)
  }
  return pieces
}
