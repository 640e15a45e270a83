/** The fleet's secret, for a member and for a client of its store. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { SECRET_BYTES_MIN, SECRETS_MAX } from '../../transports/tcp/shared-secret.ts'
import type { TcpOptions } from '../../transports/tcp/tcp-options.ts'
import type { PeerOptions } from '../host/options/peer-options.ts'
import { ZooKeeperError } from '../model/errors.ts'
import { guessableSecret, isSample } from '../platform/auth/guessable-secret.ts'
import { decodeSecret } from '../platform/secret-files.ts'
import { smallFile } from './files.ts'
import type { Variables } from './variables.ts'

/** The transport reads the file itself, again and again, so that the secret can change without a restart. */
export function secretOf(variables: Variables): Pick<TcpOptions, 'secret' | 'secretFile'> {
  const secretFile = variables.text('VIVARIUM_SECRET_FILE')
  if (secretFile !== undefined) {
    variables.checkOneSource('VIVARIUM_SECRET')
    return { secretFile }
  }
  const secret = variables.secrets('VIVARIUM_SECRET').map(line => line.trim())
  if (secret.length === 0)
    variables.refuse('VIVARIUM_SECRET_FILE or VIVARIUM_SECRET is missing: make one with "openssl rand -base64 32"')
  else if (secret.length > SECRETS_MAX || secret.some(each => Buffer.byteLength(each) < SECRET_BYTES_MIN))
    variables.refuse(`VIVARIUM_SECRET must have one or two lines of at least ${SECRET_BYTES_MIN} bytes`)
  return { secret }
}

/** Why no new fleet may begin in production with a secret from the manual. Undefined for any other secret. */
export function sampleSecret({ secret, secretFile }: TcpOptions, sign: string | undefined): string | undefined {
  if (sign === undefined) return undefined
  const lines =
    secretFile === undefined ? [secret].flat() : decodeSecret(smallFile(secretFile) ?? Buffer.of()).split('\n')
  return lines.some(line => isSample(String(line)))
    ? `${sign}, and ${guessableSecret('is a sample from the manual')}`
    : undefined
}

/**
 * Refuses a secret that is easy to guess for a member of a fixed list that has no data. fleet/ does so for others.
 * @throws BAD_OPTIONS
 */
export function checkFirstSecret({ dataDir, transport }: PeerOptions): void {
  if (typeof dataDir !== 'string' || existsSync(join(dataDir, 'identity'))) return
  const ifRuns = 'If the ensemble runs, change its secret first: docs/operating/security.md#changing-the-secret'
  throw new ZooKeeperError('BAD_OPTIONS', `Peer.open: ${guessableSecret(transport!.whyGuessable!)}. ${ifRuns}`)
}
