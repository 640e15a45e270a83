/**
 * Blanks the damaged blocks of log/ that can hold only entries from before the checkpoint. Other damage stays.
 * LevelDB can then read the table. The log scan (log-scan.ts) finds the gap and drops the log before it.
 * - All keys of such a block are groups up to the checkpoint, and another such group follows it.
 * - So none of its groups has an entry after the checkpoint.
 * - A block that was half blanked in a crash is still damaged, and the next start blanks it again.
 * docs/format.md "LevelDB's own files".
 */
import { withFile } from '../directory/durable-file.js'
import type { CheckpointRecord } from '../tree/checkpoint-record.js'
import { groupKey, LABEL_KEY } from './keys.js'
import type { DamagedFile } from './table-check.js'
import { blankBlock, type DamagedBlock } from './table-file.js'

/** Blanks all damaged blocks of log/. If any may hold needed data, it changes nothing and returns false. */
export async function blankOldBlocks(
  damaged: readonly DamagedFile[],
  { generation, zxid }: Pick<CheckpointRecord, 'generation' | 'zxid'>,
): Promise<boolean> {
  const upTo = groupKey(generation, zxid)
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
      await handle.sync()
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
