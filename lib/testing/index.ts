/** The entry point `vivarium/testing`. Exports only. */
export type { EnsembleClock } from './open-ensemble.js'
export type { EnsembleOptions } from './ensemble-options.js'
export { type Ensemble, openEnsemble } from './open-ensemble.js'
