/** The entry point `vivarium/testing/compliance`: the compliance suites for storages, stores and transports. */
export type { LogRetention } from '../../storage/log-retention.ts'
export type { Check } from './check.ts'
export type { StorageFixture, StorageMedium } from './storage-bench.ts'
export type { StoreFixture, StoreMedium } from './store-checks.ts'
export { storageChecks, storeChecks, transportChecks } from './suites.ts'
export type { TransportFixture } from './transport-bench.ts'
