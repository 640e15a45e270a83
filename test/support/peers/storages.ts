/** The built-in storages, for tests that wrap one, or that reach a peer's data while it is down. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { applyTxn } from '../../../lib/core/operations/apply-txn.ts'
import { Replica } from '../../../lib/core/replica.ts'
import type { PeerId, Storage } from '../../../lib/index.ts'
import { ZERO, zxidToBigint } from '../../../lib/model/zxid.ts'
import { LevelStorage, type LevelStorageOptions } from '../../../lib/storage/level/level-storage.ts'
import { decodeWatermark } from '../../../lib/storage/level/log/durable-watermark.ts'
import { MemoryStorage } from '../../../lib/storage/memory/memory-storage.ts'

/** It keeps its data when its peer closes, so another peer can start from it. */
export function memoryStorage(id = 1): Storage {
  return new MemoryStorage({ ensemble: 'vivarium', peer: id as PeerId })
}

export function levelStorage(dataDir: string, id = 1, more: Partial<LevelStorageOptions> = {}): Storage {
  return new LevelStorage({ dataDir, ensemble: 'vivarium', peer: id as PeerId, ...more })
}

/** The zxid up to which a restart would apply the log. The peer may be running. */
export async function commitPointIn(dataDir: string): Promise<bigint> {
  return zxidToBigint(decodeWatermark(await readFile(join(dataDir, 'mark')))!.mark.committed ?? ZERO)
}

/** Writes a checkpoint, as a running peer does when its log has grown. */
export async function checkpoint(dataDir: string, ensemble: string, id = 1): Promise<void> {
  const storage = levelStorage(dataDir, id, { ensemble })
  const { image, suffix } = await storage.open()
  const replica = Replica.from(image)
  for (const proposal of suffix) applyTxn(replica, proposal)
  await storage.checkpoint(replica.captureChanges())
  await storage.close()
}

export { lockFile } from '../../../lib/platform/files/file-lock.ts'
export { HELD } from '../../../lib/storage/level/directory/directory-lock.ts'
