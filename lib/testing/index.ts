/** The entry point `vivarium/testing`. Exports only. */

export { MemoryStore } from '../store/memory-store.js'
export type { EnsembleOptions } from './ensemble-options.js'
export { type Ensemble, type EnsembleClock, openEnsemble } from './open-ensemble.js'
