/**
 * The TLS context of a remote client, from its keys and certificates.
 *
 * - Each connection first checks whether a file has changed. That is synchronous, because a client connects seldom.
 * - If changed files cannot be used, as in the middle of a renewal, the last context stays.
 */
import { readFileSync, statSync } from 'node:fs'
import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls'
import { reasonIn, ZooKeeperError } from '../../model/errors.ts'
import { fileOf, passwordInFile, TLS_FILE_BYTES_MAX, type TlsSource } from '../../platform/auth/client-tls.ts'
import { readKeyStore, readTrustStore } from '../../platform/auth/key-store.ts'
import type { Logger } from '../../platform/logger.ts'
import { textOf } from '../../platform/text-file.ts'
import type { ConnectTlsOptions } from './connect-options.ts'

/** Returns a function that gives the current context. @throws BAD_OPTIONS if the first one cannot be made */
export function tlsContexts(tls: ConnectTlsOptions, logger: Logger): () => SecureContext {
  const sources = [tls.ca, tls.caPassphrase, tls.cert, tls.key, tls.pfx, tls.passphrase].flat()
  const files = sources.flatMap(source => fileOf(source) ?? [])
  let version = versionOf(files)
  let context = contextOf(tls)
  return () => {
    const now = versionOf(files)
    if (now === version) return context
    version = now
    try {
      context = contextOf(tls)
    } catch (error) {
      logger.warn('the changed TLS files cannot be used; the previous ones stay', { error: reasonIn(error) })
    }
    return context
  }
}

/** Changes when a file is written, replaced, or given other permissions. */
function versionOf(files: readonly string[]): string {
  const versions = files.map(file => {
    try {
      const { ino, size, ctimeNs } = statSync(file, { bigint: true })
      return [ino, size, ctimeNs]
    } catch (error) {
      return reasonIn(error)
    }
  })
  return versions.join()
}

/** Node.js cannot read a trust store from Java's keytool, and silently ignores a `ca` that is not a certificate. */
function contextOf(tls: ConnectTlsOptions): SecureContext {
  const [passphrase, caPassphrase] = (['passphrase', 'caPassphrase'] as const).map(name =>
    opened(name, tls[name], fileOf(tls[name]) === undefined ? String : passwordInFile),
  )
  const trusted = (store: TlsSource) => opened('ca', store, content => readTrustStore(content, caPassphrase)) ?? []
  const ca = tls.ca && [tls.ca].flat().flatMap(trusted)
  const [cert, key] = (['cert', 'key'] as const).map(name => opened(name, tls[name], textOf))
  const own = opened('pfx', tls.pfx, content => readKeyStore(content, passphrase)) ?? { cert, key, passphrase }
  return read('tls', () => createSecureContext({ ...own, ca } as SecureContextOptions))
}

function opened<R>(name: string, source: TlsSource | undefined, open: (content: Buffer) => R): R | undefined {
  if (source === undefined) return undefined
  const file = fileOf(source)
  if (file === undefined) return read(`tls.${name}`, () => open(Buffer.from(source as string | Uint8Array)))
  return read(`tls.${name} (${file})`, () => open(contentOf(file)))
}

function contentOf(file: string): Buffer {
  const found = statSync(file)
  if (found.isFile() && found.size <= TLS_FILE_BYTES_MAX) return readFileSync(file)
  throw new Error(`it must be a file of at most ${TLS_FILE_BYTES_MAX} bytes`)
}

function read<R>(option: string, reading: () => R): R {
  try {
    return reading()
  } catch (cause) {
    throw new ZooKeeperError('BAD_OPTIONS', `${option}: ${reasonIn(cause)}`, { cause })
  }
}
