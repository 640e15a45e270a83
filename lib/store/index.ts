/** The entry point `vivarium/store`. Exports only. */
export { MemoryStore } from './memory-store.js'
export { openStore } from './open-store.js'
export type { ProcessRegistry, ProcessState, Store, StoredObject } from './store.js'
