/**
 * Verifies the files of a closed LevelDB database: CURRENT, the MANIFEST, and every byte of every current table.
 * - LevelDB verifies no checksum of a table. It returns flipped bits, or ends the process by an assertion.
 * - So each start reads all tables before LevelDB does, also after a clean stop: disks rot at rest.
 * - One thread verifies 2 GB a second; a million znodes of 100 B are 150 MB. LevelDB then finds them in the cache.
 * - LevelDB does verify write-ahead files. The log and the tree detect the records that it drops (D1, D9).
 * docs/internals/format.md "LevelDB's own files".
 */

import { readdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import { syncFile, withFile } from '../../../platform/files/durable-file.ts'
import { Malformed } from './byte-reader.ts'
import { LABEL_KEY } from './keys.ts'
import { type Manifest, readManifest, type TableRecord } from './manifest.ts'
import { blankBlock, type DamagedBlock, damagedBlocks } from './table-file.ts'

export interface DamagedFile {
  /** The path, with its directory. */
  readonly file: string
  readonly why: string
  /** The damaged blocks of entries, if the table has its full length and no other damage. */
  readonly blocks?: readonly DamagedBlock[]
}

/** One reader reads while the other verifies. */
const READERS = 2

/**
 * Lists the damaged files of the database at `location`. Changes nothing.
 * @example await checkTables('/var/lib/vivarium/log') // []
 */
export async function checkTables(location: string): Promise<readonly DamagedFile[]> {
  const damaged: DamagedFile[] = []
  const manifest = await readCurrent(location, damaged)
  if (manifest === undefined) return damaged
  const ahead = [...manifest.history.now.tables].reverse()
  const reader = async () => {
    let buffer: Buffer = Buffer.alloc(0)
    for (let table = ahead.pop(); table !== undefined; table = ahead.pop()) {
      const file = path.join(location, tableName(table))
      if (buffer.length < table.bytes) buffer = Buffer.allocUnsafeSlow(table.bytes)
      await recordingDamage(damaged, file, async () => {
        const blocks = damagedBlocks(await readTable(file, table, buffer))
        if (blocks.length === 0) return
        const why = `the block at byte ${blocks[0]!.offset} fails its checksum`
        damaged.push({ file, why, blocks })
      })
    }
  }
  await Promise.all(Array.from({ length: READERS }, reader))
  return damaged.sort((a, b) => (a.file < b.file ? -1 : 1))
}

/**
 * Rolls back the last record of the MANIFEST if a power cut has lost its new table. Returns whether it did.
 *
 * LevelDB writes the record before it syncs the directory. Until then POSIX may lose the name of a synced file.
 * The state before the record is then complete, because LevelDB deletes old files only after syncing the directory.
 * If a table was lost in another way, the files that the record replaced are gone too, and nothing is rolled back.
 */
export async function rollBackTornEdit(location: string): Promise<boolean> {
  const manifest = await readCurrent(location, [])
  const before = manifest?.history.before
  if (manifest === undefined || before === undefined) return false
  const names = new Set(await readdir(location))
  const isThere = (table: TableRecord): boolean => names.has(tableName(table))
  if (manifest.history.now.tables.every(isThere)) return false
  if (!before.tables.every(isThere) || !names.has(`${numbered(before.logNumber)}.log`)) return false
  return withFile(manifest.file, 'r+', async handle => {
    await handle.truncate(before.end)
    await syncFile(handle)
    return true
  })
}

/** Undefined if there is none, or if it is damaged. */
export async function currentManifest(location: string): Promise<Manifest | undefined> {
  return (await readCurrent(location, []))?.history.now
}

async function readCurrent(location: string, damaged: DamagedFile[]) {
  const current = path.join(location, 'CURRENT')
  const name = await recordingDamage(damaged, current, async () => {
    const [, named] = /^(MANIFEST-\d+)\n$/.exec(await readFile(current, 'latin1')) ?? []
    if (named === undefined) throw new Malformed('it names no MANIFEST')
    return named
  })
  if (name === undefined) return undefined
  const file = path.join(location, name)
  return recordingDamage(damaged, file, async () => ({ file, history: readManifest(await readFile(file)) }))
}

function tableName({ number }: TableRecord): string {
  return `${numbered(number)}.ldb`
}

/** The number in the name of a file, as LevelDB writes it. */
export function numbered(file: number): string {
  return String(file).padStart(6, '0')
}

async function readTable(file: string, { bytes }: TableRecord, buffer: Buffer): Promise<Buffer> {
  return withFile(file, 'r', async handle => {
    const { size } = await handle.stat()
    if (size !== bytes) throw new Malformed(`it has ${size} bytes, not ${bytes}`)
    for (let at = 0; at < bytes;) {
      const { bytesRead } = await handle.read(buffer, at, bytes - at, at)
      if (bytesRead === 0) throw new Malformed(`it ends after ${at} bytes`)
      at += bytesRead
    }
    return buffer.subarray(0, bytes)
  })
}

/** Runs `work`. If the file is damaged or missing, adds it to `damaged` and returns undefined. */
async function recordingDamage<T>(
  damaged: DamagedFile[],
  file: string,
  work: () => Promise<T>,
): Promise<T | undefined> {
  try {
    return await work()
  } catch (error) {
    const missing = (error as NodeJS.ErrnoException).code === 'ENOENT'
    if (!missing && !(error instanceof Malformed)) throw error
    damaged.push({ file, why: missing ? 'it is missing' : (error as Malformed).message })
    return undefined
  }
}

/**
 * Blanks the damaged blocks of log/ that can hold only entries from before the checkpoint, whose key is `upTo`.
 * If any damaged block may hold needed data, it changes nothing and returns false.
 * LevelDB can then read the table. The log scan (log-scan.ts) finds the gap and drops the log before it.
 * - All keys of such a block are groups up to the checkpoint, and another such group follows it.
 * - So none of its groups has an entry after the checkpoint.
 * - A block that was half blanked in a crash is still damaged, and the next start blanks it again.
 */
export async function blankOldBlocks(damaged: readonly DamagedFile[], upTo: Buffer): Promise<boolean> {
  const writes = damaged.flatMap(({ file, blocks }) =>
    (blocks ?? [undefined]).map(block => ({
      file,
      offset: block?.offset ?? 0,
      bytes: block !== undefined && isHistory(block, upTo) ? blankBlock(block) : undefined,
    })),
  )
  if (writes.some(({ bytes }) => bytes === undefined)) return false
  for (const { file, offset, bytes } of writes) {
    await withFile(file, 'r+', async handle => {
      await handle.write(bytes!, 0, bytes!.length, offset)
      await syncFile(handle)
    })
  }
  return true
}

/** Whether the block can hold only groups up to `upTo`. Other keys sort up to the label, or after all groups. */
function isHistory({ before, own, next }: DamagedBlock, upTo: Buffer): boolean {
  if (before === undefined || next === undefined) return false
  return (
    Buffer.compare(userKey(before), LABEL_KEY) > 0 && [own, next].every(key => Buffer.compare(userKey(key), upTo) <= 0)
  )
}

/** The key without LevelDB's sequence number and type. */
function userKey(key: Uint8Array): Uint8Array {
  return key.subarray(0, Math.max(0, key.length - 8))
}
