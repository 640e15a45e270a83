/** The entry point `vivarium/express-rate-limit`. Exports only. */

export { VivariumStore, type VivariumStoreOptions } from './store.ts'
