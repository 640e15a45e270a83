/** The remote client's dependencies on Node.js: sockets, DNS, clock and randomness. */
import { lookup } from 'node:dns/promises'
import { connect, isIP, type Socket } from 'node:net'
import { checkServerIdentity, connect as connectTls, type SecureContext } from 'node:tls'
import { systemClock } from '../../platform/clock.ts'
import { silentLogger } from '../../platform/logger.ts'
import { systemRandom } from '../../platform/random.ts'
import type { ConnectTlsOptions } from './connect-options.ts'
import { tlsContexts } from './tls-context.ts'
import {
  CLOSED_BY_SERVER,
  type Endpoint,
  type SocketHandlers,
  type WireDependencies,
  type WireSocket,
} from './wire-dependencies.ts'

/** @throws BAD_OPTIONS for keys and certificates that cannot be read */
export function systemDependencies(tls: ConnectTlsOptions | undefined, logger = silentLogger): WireDependencies {
  const context = tls && tlsContexts(tls, logger)
  return {
    dial: (endpoint, handlers) =>
      context === undefined
        ? wired(plainSocket(endpoint, handlers), 'connect', handlers)
        : wired(secureSocket(endpoint, context(), tls?.servername), 'secureConnect', handlers),
    resolve: async host => (await lookup(host, { all: true })).map(({ address }) => address),
    clock: systemClock(),
    random: systemRandom(),
  }
}

function addressOf(endpoint: Endpoint): { path: string } | { host: string; port: number } {
  return 'path' in endpoint ? endpoint : { host: endpoint.address, port: endpoint.port }
}

/**
 * All sockets of a thread read into this buffer. A larger one would delay the next requests while large responses are
 * read, and leave the server idle.
 */
let readBuffer: Buffer | undefined

/** With `onread`, a read allocates nothing and bypasses the stream. */
function plainSocket(endpoint: Endpoint, handlers: SocketHandlers): Socket {
  readBuffer ??= Buffer.allocUnsafeSlow(256 * 1024)
  const callback = (length: number, buffer: Uint8Array): boolean => {
    handlers.data(buffer.subarray(0, length))
    return true
  }
  return connect({ ...addressOf(endpoint), onread: { buffer: readBuffer, callback } })
}

/** Verifies the certificate against the configured host name, since a DNS result cannot be trusted. */
function secureSocket(endpoint: Endpoint, secureContext: SecureContext, servername: string | undefined): Socket {
  const name = servername ?? ('host' in endpoint ? endpoint.host : 'localhost')
  return connectTls({
    ...addressOf(endpoint),
    secureContext,
    // RFC 6066 forbids an IP address as the server name.
    ...(isIP(name) === 0 ? { servername: name } : {}),
    checkServerIdentity: (_, certificate) => checkServerIdentity(name, certificate),
  })
}

type SocketError = Error & { readonly code?: string; readonly library?: string; readonly reason?: string }

/** Hints for TLS errors, matched against the error's code and message. */
const TLS_REMEDIES = [
  [/before secure TLS|WRONG_VERSION_NUMBER/, 'the port may not speak TLS, or be full'],
  [/SELF_SIGNED|UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)/, 'to trust this server, give its authority as ca'],
  [/CERT_ALTNAME_INVALID/, 'connect by a name of the certificate, or give one as servername'],
  [/CERTIFICATE_REQUIRED/, 'give cert and key, or pfx'],
] as const

function reasonOf({ code, library, reason, message }: SocketError): string {
  // OpenSSL's `message` is cluttered with its source file names.
  const why = library === undefined ? message : `TLS: ${reason}`
  const remedy = TLS_REMEDIES.find(([sign]) => sign.test(`${code} ${message}`))?.[1]
  return remedy === undefined ? why : `${why} (${remedy})`
}

function wired(socket: Socket, opened: 'connect' | 'secureConnect', handlers: SocketHandlers): WireSocket {
  let why: string = CLOSED_BY_SERVER
  const ready = (): void => handlers.opened()
  const data = (bytes: Uint8Array): void => handlers.data(bytes)
  const closed = (): void => handlers.closed(why)
  socket.setNoDelay(true)
  socket.on('error', (error: SocketError) => {
    why = reasonOf(error)
  })
  socket.once(opened, ready).on('data', data).once('close', closed)
  return {
    write: bytes => void socket.write(bytes),
    close: () => void socket.off(opened, ready).off('data', data).off('close', closed).destroy(),
  }
}
