/** The entry point `vivarium/transports/tcp`. */

export type { TcpOptions, TlsOptions } from './tcp-options.ts'
export { tcp } from './tcp-transport.ts'
