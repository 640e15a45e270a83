/** The entry point `vivarium/nestjs/testing`. Exports only. */

export { Ensemble } from '../../../testing/open-ensemble.ts'
export { VivariumTestingModule, type VivariumTestingOptions } from './testing-module.ts'
