/** The changes of a backup's layers. They stay bytes, because they can be as many as the znodes of the base. */
import { Column } from '../../../core/table/column.ts'
import { SortedKeys } from '../../../core/table/sorted-keys.ts'
import { SnapshotChunkReader, SnapshotChunkWriter } from '../../../model/codec/snapshot-chunk.ts'

interface Change {
  readonly path: Buffer
  /** Empty for a deleted znode. */
  readonly value: Uint8Array
}

export class LayerChanges {
  readonly #chunks: Buffer[] = []
  readonly #paths = new SortedKeys(this.#chunks)
  readonly #valueStarts = new Column()
  readonly #valueEnds = new Column()

  /** A later change of a path replaces an earlier one. */
  add(chunk: Uint8Array): void {
    const entry = new SnapshotChunkReader(chunk)
    const index = this.#chunks.push(entry.frame) - 1
    while (entry.next()) {
      const key = this.#paths.add(index, entry.keyStart, entry.keyEnd)
      this.#valueStarts.set(key, entry.valueStart)
      this.#valueEnds.set(key, entry.valueEnd)
    }
  }

  /** The chunks of the changed tree. @param base chunks in the order of their paths */
  async *appliedTo(base: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const writer = new SnapshotChunkWriter()
    const full: Uint8Array[] = []
    const write = ({ path, value }: Change): void => {
      const chunk = value.length === 0 ? undefined : writer.addBytes('node', path, value)
      if (chunk !== undefined) full.push(chunk)
    }
    const changes = this.#inOrder()
    let next = changes.next().value
    for await (const chunk of base) {
      for (const entry = new SnapshotChunkReader(chunk); entry.next();) {
        const path = entry.keyBytes()
        for (; next !== undefined && next.path.compare(path) < 0; next = changes.next().value) write(next)
        if (!next?.path.equals(path)) write({ path, value: entry.value() })
      }
      yield* full.splice(0)
    }
    for (; next !== undefined; next = changes.next().value) write(next)
    yield* full
    const rest = writer.end()
    if (rest !== undefined) yield rest
  }

  /** The last change of each path. */
  *#inOrder(): Generator<Change, undefined, undefined> {
    const paths = this.#paths
    let before: Buffer | undefined
    for (const key of paths) {
      const chunk = this.#chunks[paths.bufferOf(key)]!
      const path = chunk.subarray(paths.startOf(key), paths.endOf(key))
      if (before?.equals(path)) continue
      before = path
      yield { path, value: chunk.subarray(this.#valueStarts.get(key), this.#valueEnds.get(key)) }
    }
  }
}
