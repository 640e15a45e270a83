/** The entry point `vivarium/openfeature`. Exports only. */

export { VivariumProvider, type VivariumProviderOptions } from './provider.ts'
