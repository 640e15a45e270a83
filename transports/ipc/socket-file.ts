/**
 * The permissions of a local socket.
 *
 * - The socket has mode 0600, in a directory of this user with mode 0700. So no other user can connect even in the
 *   moment between the creation of the socket and the change of its mode.
 * - A symbolic link is never followed.
 */
import { chmodSync, lstatSync, mkdirSync } from 'node:fs'
import { dirname } from 'node:path'
import { ZooKeeperError } from '../../lib/model/errors.js'
import { isOurs } from '../../lib/platform/transport/socket-file.js'

/** Creates the directory, or checks the existing one. Throws BAD_OPTIONS. */
export function prepareDirectory(path: string): void {
  const directory = dirname(path)
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 })
  } catch (cause) {
    throw new ZooKeeperError('BAD_OPTIONS', `cannot make ${directory}: ${(cause as Error).message}`, { cause })
  }
  const found = lstatSync(directory)
  if (!found.isDirectory() || !isOurs(found) || (found.mode & 0o077) !== 0) {
    throw new ZooKeeperError(
      'BAD_OPTIONS',
      `${directory} must be a directory of this user with mode 0700, so that no other user can reach the socket`,
    )
  }
}

export function narrow(path: string): void {
  chmodSync(path, 0o600)
}
