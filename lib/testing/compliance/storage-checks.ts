/** The compliance suite of lib/storage/storage.ts. */
import { type Check, checksOf } from './check.js'
import { StorageBench, type StorageFixture } from './storage-bench.js'
import { checkpoint } from './storage-checkpoint.js'
import { beginning, epochs, log } from './storage-log.js'
import { retention } from './storage-retention.js'
import { closed, snapshot } from './storage-snapshot.js'

/**
 * The checks that every storage must pass: the state after reopening, cuts of the log, checkpoints during other work,
 * and snapshots from one storage to another.
 *
 * @example
 * import { describe, it } from 'node:test'
 * import { storageChecks } from 'vivarium/testing/compliance'
 *
 * describe('my storage', () => {
 *   const checks = storageChecks({
 *     create() {
 *       const directory = mkdtempSync(join(tmpdir(), 'my-storage-'))
 *       return {
 *         storage: () => new MyStorage({ directory, ensemble: 'test', peer: 1 }),
 *         destroy: () => rmSync(directory, { recursive: true }),
 *       }
 *     },
 *   })
 *   for (const { name, run } of checks) it(name, run)
 * })
 */
export function storageChecks(fixture: StorageFixture): Check[] {
  const chapters = { 'a new storage': beginning, 'the log': log, 'the epochs': epochs, 'the checkpoint': checkpoint }
  const limits = fixture.limitsHistory ? { history: retention } : {}
  const rest = { 'a snapshot': snapshot, 'a closed storage': closed }
  return checksOf({ ...chapters, ...limits, ...rest }, () => new StorageBench(fixture))
}
