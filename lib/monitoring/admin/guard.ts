/**
 * Decides which requests the admin page answers.
 *
 * - The address is that of the socket. No header can change it (CVE-2024-51504).
 * - The Host header must be an allowed name, which prevents DNS rebinding.
 * - The token travels in a header, never in a cookie or a URL. It is compared in constant time.
 */
import { createHash, timingSafeEqual } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { isIPv4 } from 'node:net'
import { Refusal } from './http-answers.ts'
import type { AdminOptions } from './source.ts'

export type GuardOptions = Pick<AdminOptions, 'readOnly' | 'allowRemote' | 'hosts'> & { readonly token: string }

export function isLoopback(host: string): boolean {
  const plain = host.replace(/^::ffff:/, '')
  return ['localhost', '::1', '[::1]'].includes(host) || (isIPv4(plain) && plain.startsWith('127.'))
}

export class Guard {
  readonly #options: GuardOptions
  readonly #expected: Buffer
  readonly #hosts: ReadonlySet<string>

  constructor(options: GuardOptions) {
    this.#options = options
    this.#expected = digestOf(`Bearer ${options.token}`)
    this.#hosts = new Set(options.hosts?.map(host => host.toLowerCase()))
  }

  /** For every request. */
  checkAddress({ socket, headers }: IncomingMessage): void {
    // A Unix socket has no address at either end. Neither has a TCP socket that is closed.
    const isUnix = socket.localAddress === undefined && !socket.destroyed
    if (!this.#options.allowRemote && !isUnix && !isLoopback(socket.remoteAddress ?? ''))
      throw new Refusal(403, 'NOT_LOOPBACK', 'The admin page answers only on its own machine. See allowRemote.')
    const host = (headers.host ?? '').toLowerCase().replace(/:\d{1,5}$/, '')
    if (!isLoopback(host) && !this.#hosts.has(host))
      throw new Refusal(403, 'UNKNOWN_HOST', 'The admin page does not know this host name. Add it to hosts.')
  }

  /** For every request for data. */
  checkToken({ headers }: IncomingMessage): void {
    if (!timingSafeEqual(digestOf(headers.authorization ?? ''), this.#expected))
      throw new Refusal(401, 'BAD_TOKEN', 'The token is missing or wrong.')
  }

  /** For every change. */
  checkChange({ headers }: IncomingMessage): void {
    const { origin, host = '', 'sec-fetch-site': site = 'same-origin' } = headers
    const isOwn = ['http', 'https'].some(scheme => origin === `${scheme}://${host.toLowerCase()}`)
    if (!isOwn || site !== 'same-origin')
      throw new Refusal(403, 'CROSS_ORIGIN', "A change must come from the admin page's own origin.")
    if (this.#options.readOnly) throw new Refusal(403, 'READ_ONLY', 'This admin page is read-only.')
  }
}

function digestOf(text: string): Buffer {
  return createHash('sha256').update(text).digest()
}
