/** The entry point `vivarium/socket.io`. Exports only. */

export { type AdapterOptions, createAdapter, type VivariumAdapter } from './adapter.ts'
export type { AdapterParser } from './json-parser.ts'
