/**
 * The hints printed below an error. A command's own hint replaces the general one for that code.
 * No hint shows a secret.
 */

import type { ErrorCode } from '../model/errors.js'
import { parseConnectString } from '../zookeeper/client/connect-string.js'
import type { Call, Command } from './command.js'
import { DEFAULT_SERVER } from './server-flags.js'

export interface Circumstances {
  readonly hints: Command['hints']
  /** Undefined if the command has not tried to connect. */
  readonly connection: ReturnType<Call['connection']> | undefined
  readonly isShell: boolean
  readonly hadSession: boolean
}

export function adviceFor(code: ErrorCode, circumstances: Circumstances): string[] {
  const { hints, connection } = circumstances
  const hint = hints?.[code] ?? generalHint(code, circumstances)
  const chroot = code === 'NO_NODE' && connection !== undefined ? parseConnectString(connection.server).chroot : '/'
  return [
    ...(hint === undefined ? [] : [hint]),
    ...(chroot === '/' ? [] : [`Paths are below the chroot ${chroot}, which may be missing too`]),
  ]
}

function generalHint(code: ErrorCode, { connection, isShell, hadSession }: Circumstances): string | undefined {
  if (connection === undefined) return undefined
  const login = isShell ? 'addauth' : '--auth, --sasl or --tls-cert'
  switch (code) {
    case 'NO_AUTH':
      return `${login} proves an identity, and whoami prints those of the session`
    case 'INVALID_ACL':
      return `The server must know each scheme and accept its ID. auth:: needs an identity, by ${login}`
    case 'BAD_VERSION':
      return 'stat prints the present versions'
    case 'AUTH_FAILED':
      return connection.options.auth?.some(({ scheme }) => scheme !== 'digest')
        ? '--auth begins with a scheme that the server knows, as in digest:USER:PASSWORD'
        : undefined
    case 'CONNECTION_LOSS':
      return connection.server === DEFAULT_SERVER && !hadSession
        ? '--server or VIVARIUM_SERVER names other servers. vivarium dev starts an ensemble here'
        : undefined
    default:
      return undefined
  }
}
