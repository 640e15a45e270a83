/** The entry point `vivarium/testing/compliance`: the compliance suites for storages, stores and transports. */
export type { LogRetention } from '../../storage/log-retention.js'
export type { Check } from './check.js'
export type { StorageFixture, StorageMedium } from './storage-bench.js'
export type { StoreFixture, StoreMedium } from './store-checks.js'
export { storageChecks, storeChecks, transportChecks } from './suites.js'
export type { TransportFixture } from './transport-bench.js'
