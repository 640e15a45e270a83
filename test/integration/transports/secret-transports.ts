/** Transports with a secret, as other runtimes have them. */
import type { Transport } from '../../../lib/platform/transport/transport.js'
import { resolveTcpOptions, type TcpOptions } from '../../../transports/tcp/tcp-options.js'
import { TcpTransport } from '../../../transports/tcp/tcp-transport.js'

/** `tcp()` on Bun or Deno. */
export function tcpWithoutPsk(options: TcpOptions): Transport {
  return new TcpTransport({ ...resolveTcpOptions(options), encryption: 'unavailable' })
}
