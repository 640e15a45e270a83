/** The entry point `vivarium/testing/compliance`: the compliance suites for storages and transports. */
export type { LogRetention } from '../../storage/log-retention.js'
export type { Check } from './check.js'
export type { StorageFixture, StorageMedium } from './storage-bench.js'
export { storageChecks, transportChecks } from './suites.js'
export type { TransportFixture } from './transport-bench.js'
