/**
 * Reloads the certificates of the client port when their files change, or when the application replaces them.
 *
 * - Unusable certificates are ignored, and the previous ones stay in use.
 * - Files are polled and compared by content. That also works for renames, swapped links and network file systems.
 * - Open connections are unaffected.
 * ZooKeeper: client.certReload.
 */
import { X509Certificate } from 'node:crypto'
import { reasonIn, ZooKeeperError } from '../../../model/errors.ts'
import {
  CERTIFICATE_OPTIONS,
  type Certificates,
  fileOf,
  type ResolvedClientTls,
} from '../../../platform/auth/client-tls.ts'
import type { ClientClock } from '../../../platform/clock.ts'
import type { Warn } from '../listening.ts'
import { type Contents, contentsOf, isValidAt, settingsOf, type TlsSettings } from './tls-settings.ts'

interface ReloaderDependencies {
  readonly clock: ClientClock & { wall(): number }
  readonly warn: Warn
  readonly info?: Warn
  use(settings: TlsSettings): void
}

export class TlsReloader {
  readonly #deps: ReloaderDependencies
  #options: ResolvedClientTls
  /** The contents of the last attempt. */
  #contents: Contents = new Map()
  /** The last error that was logged. */
  #lastError: string | undefined
  #queue: Promise<unknown> = Promise.resolve()
  #cancelPoll: (() => void) | undefined
  #closed = false

  constructor(options: ResolvedClientTls, deps: ReloaderDependencies) {
    this.#options = options
    this.#deps = deps
  }

  /** Reads all certificates, with `changes` in place of the earlier ones. @throws BAD_OPTIONS, CLOSED */
  load(changes: Certificates = {}): Promise<void> {
    return this.#serially(async () => {
      const options = { ...this.#options, ...changes }
      if (options.clientAuth === 'none' && (changes.ca ?? changes.crl) !== undefined)
        throw new ZooKeeperError('BAD_OPTIONS', "ca and crl have no effect, since clientPort.tls.clientAuth is 'none'")
      const contents = await contentsOf(options)
      if (this.#closed) throw new ZooKeeperError('CLOSED', 'the client port is closed')
      this.#use(settingsOf(options, contents))
      this.#options = options
      this.#contents = contents
    })
  }

  close(): void {
    this.#closed = true
    this.#cancelPoll?.()
  }

  /** One load at a time, so that a slow poll cannot undo a later replacement. */
  #serially(load: () => Promise<void>): Promise<void> {
    const loaded = this.#queue.then(load).finally(() => this.#schedulePoll())
    this.#queue = Promise.allSettled([loaded])
    return loaded
  }

  #schedulePoll(): void {
    this.#cancelPoll?.()
    const { reloadMs } = this.#options
    const hasFiles = CERTIFICATE_OPTIONS.some(name => fileOf(this.#options[name]) !== undefined)
    if (this.#closed || reloadMs === 0 || !hasFiles) return
    this.#cancelPoll = this.#deps.clock.schedule(reloadMs, () => void this.#serially(() => this.#poll()))
  }

  async #poll(): Promise<void> {
    const before = this.#contents
    // After a file was missing, any content counts as new.
    this.#contents = new Map()
    try {
      this.#contents = await contentsOf(this.#options)
      const isSame = [...this.#contents].every(([name, content]) => before.get(name)?.equals(content))
      if (!isSame && !this.#closed) this.#use(settingsOf(this.#options, this.#contents))
    } catch (error) {
      const reason = reasonIn(error)
      if (reason === this.#lastError || this.#closed) return
      this.#lastError = reason
      this.#deps.warn('the client port keeps its certificates: the changed files cannot be used', { reason })
    }
  }

  #use(settings: TlsSettings): void {
    const { use, info, warn, clock } = this.#deps
    use(settings)
    this.#lastError = undefined
    const { subject, serialNumber, validFrom, validTo } = new X509Certificate(settings.cert)
    const fields = { subject, serialNumber, validFrom, validTo }
    info?.('the client port has loaded its certificates', fields)
    if (!isValidAt(fields, clock.wall()))
      warn('the certificate of the client port has expired, or is not valid yet: clients will refuse it', fields)
  }
}
