/** The entry point `vivarium/transports/stream`, for transports of your own. Exports only. */
export { StreamLink, type StreamLinkOptions } from '../stream-link.ts'
