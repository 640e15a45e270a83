/** The entry point `vivarium/testing`. Exports only. */

export { MemoryStore } from '../store/memory-store.ts'
export type { EnsembleOptions } from './ensemble-options.ts'
export { type Ensemble, type EnsembleClock, openEnsemble } from './open-ensemble.ts'
