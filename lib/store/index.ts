/** The entry point `vivarium/store`. Exports only. */
export { MemoryStore } from './memory-store.ts'
export { openStore } from './open-store.ts'
export type { ProcessRegistry, ProcessState, Store, StoredObject } from './store.ts'
