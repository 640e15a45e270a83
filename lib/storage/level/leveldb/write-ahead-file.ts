/**
 * Reads the operations in LevelDB's write-ahead files. Each record is a batch: the sequence number of its first
 * operation, the number of operations, and the operations.
 * Source: LevelDB db/write_batch.cc.
 */
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { ByteReader, Malformed } from './byte-reader.ts'
import { viewOf } from './crc32c.ts'
import { recordsIn } from './level-records.ts'

const HEADER_BYTES = 12
/** The tag of a deletion is 0. */
const PUT = 1

/** An open database. */
export interface Entries {
  getMany(keys: Buffer[]): Promise<(Buffer | undefined)[]>
}

/** The highest sequence number in write-ahead files; 0 without one. */
export async function newestOperationIn(directory: string, files: readonly string[]): Promise<number> {
  let newest = 0
  for (const name of files) {
    for (const batch of (await readBatches(path.join(directory, name))).batches) {
      const view = viewOf(batch)
      newest = Math.max(newest, Number(view.getBigUint64(0, true)) + view.getUint32(8, true) - 1)
    }
  }
  return newest
}

/**
 * Finds a file with the last operation on some key, whose result the database does not have.
 * Operations before a damaged record are not compared: LevelDB reads on, and may find later ones on the same keys.
 * @param files the oldest first
 */
export async function firstNotApplied(
  directory: string,
  files: readonly string[],
  database: Entries,
): Promise<string | undefined> {
  const last = new Map<string, Operation & { readonly file: string }>()
  for (const file of files) {
    const { batches, isDamaged } = await readBatches(path.join(directory, file))
    if (isDamaged) last.clear()
    else
      for (const { key, value } of batches.flatMap(operationsIn)) last.set(key.toString('latin1'), { key, value, file })
  }
  const operations = [...last.values()]
  const found = await database.getMany(operations.map(({ key }) => key))
  return operations.find(({ value }, at) => (value === undefined ? found[at] : !found[at]?.equals(value)))?.file
}

interface Operation {
  readonly key: Buffer
  /** Undefined for a deletion. */
  readonly value: Uint8Array | undefined
}

function operationsIn(batch: Uint8Array): Operation[] {
  const reader = new ByteReader(batch.subarray(HEADER_BYTES), 'a batch cannot be read')
  const operations: Operation[] = []
  while (!reader.ended) {
    const tag = reader.varint()
    const key = Buffer.from(reader.lengthPrefixed())
    operations.push({ key, value: tag === PUT ? reader.lengthPrefixed() : undefined })
  }
  return operations
}

/** The batches end at damage, and at the padding, which counts as damage. */
async function readBatches(file: string): Promise<{ readonly batches: Uint8Array[]; readonly isDamaged: boolean }> {
  const batches: Uint8Array[] = []
  try {
    for (const { record } of recordsIn(await readFile(file))) batches.push(record)
    return { batches, isDamaged: false }
  } catch (error) {
    if (!(error instanceof Malformed)) throw error
    return { batches, isDamaged: true }
  }
}
