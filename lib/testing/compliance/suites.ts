/** Groups the checks into the suites. */
import { type Check, checksOf } from './check.ts'
import { StorageBench, type StorageFixture } from './storage-bench.ts'
import { checkpoint } from './storage-checkpoint.ts'
import { beginning, commitPoint, epochs, log, retention } from './storage-log.ts'
import { closed, snapshot } from './storage-snapshot.ts'
import { deleting, processes, reading, StoreBench, type StoreFixture, writing } from './store-checks.ts'
import { TransportBench, type TransportFixture } from './transport-bench.ts'
import { dialling, listening, understanding } from './transport-dialling.ts'
import { closing, ends } from './transport-ends.ts'
import { backPressure, frames } from './transport-frames.ts'
import { rawBytes } from './transport-raw-bytes.ts'

/**
 * The checks that every storage must pass: the state after reopening, log truncation, checkpoints during other work,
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
  const groups = { 'a new storage': beginning, 'the log': log, 'the epochs': epochs, 'the checkpoint': checkpoint }
  const limits = fixture.limitsHistory ? { history: retention } : {}
  const rest = { 'the commit point': commitPoint, 'a snapshot': snapshot, 'a closed storage': closed }
  return checksOf({ ...groups, ...limits, ...rest }, () => new StorageBench(fixture))
}

/**
 * The checks that every transport must pass: complete frames in order, silence after the end, back-pressure, failed
 * dials, and no handles left open.
 *
 * @example
 * import { describe, it } from 'node:test'
 * import { transportChecks } from 'vivarium/testing/compliance'
 *
 * describe('my transport', () => {
 *   const checks = transportChecks({
 *     create: () => new MyTransport({ port: 0 }),
 *     createAt: address => new MyTransport({ port: Number(new URL(address).port) }),
 *     unusedAddress: () => 'mine://127.0.0.1:1',
 *   })
 *   for (const { name, run } of checks) it(name, run)
 * })
 */
export function transportChecks(fixture: TransportFixture): Check[] {
  const groups = {
    frames,
    'back-pressure': backPressure,
    'an end': ends,
    dialling,
    understands: understanding,
    listening,
    close: closing,
  }
  const streams = fixture.connectRaw === undefined ? {} : { 'raw bytes': rawBytes }
  return checksOf({ ...groups, ...streams }, () => new TransportBench(fixture))
}

/**
 * The checks that every store must pass: reads that see the last write, and compare-and-set among several processes.
 *
 * @example
 * import { describe, it } from 'node:test'
 * import { storeChecks } from 'vivarium/testing/compliance'
 *
 * describe('my store', () => {
 *   const checks = storeChecks({
 *     create() {
 *       const fleet = randomUUID()
 *       return { open: () => new MyStore(fleet) }
 *     },
 *   })
 *   for (const { name, run } of checks) it(name, run)
 * })
 */
export function storeChecks(fixture: StoreFixture): Check[] {
  const groups = { 'a read': reading, 'a write': writing, 'a delete': deleting }
  const proofs = fixture.endProcess === undefined ? {} : { 'a process': processes }
  return checksOf({ ...groups, ...proofs }, () => new StoreBench(fixture))
}
