/**
 * Connects the peers of one machine by Unix sockets, on Windows by named pipes.
 *
 * - The socket has mode 0600, in a directory of this user with mode 0700. So no other user can connect, even between
 *   the creation of the socket and the change of its mode.
 * - A symbolic link is never followed.
 */

import { chmodSync, lstatSync, mkdirSync } from 'node:fs'
import { connect, createServer } from 'node:net'
import { dirname, isAbsolute } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { ZooKeeperError } from '../../lib/model/errors.ts'
import { isObject, optionErrors, throwIfAny } from '../../lib/platform/option-checks.ts'
import { isOurs, isOwnSocket, removeStale, withLock } from '../../lib/platform/transport/socket-file.ts'
import type { Connection, Transport } from '../../lib/platform/transport/transport.ts'
import { transportError } from '../../lib/platform/transport/transport-errors.ts'
import { withBlueprint } from '../blueprint.ts'
import { StreamSockets } from '../stream-sockets.ts'

/** Options of `ipc`. */
export interface IpcOptions {
  /**
   * An absolute path of at most 107 bytes (103 outside Linux). Its directory must belong to this user and have mode
   * 0700. It is created if it does not exist. On Windows a pipe: `\\.\pipe\name`.
   */
  readonly path: string
}

const onWindows = process.platform === 'win32'

/**
 * A transport within one machine. Members' addresses are `ipc:///path`.
 *
 * @example
 * const transport = ipc({ path: '/run/user/1000/zoo/1.sock' }) // its address: ipc:///run/user/1000/zoo/1.sock
 *
 * Throws BAD_OPTIONS. `listen` rejects with
 * - PORT_IN_USE if another process listens at the path,
 * - BAD_OPTIONS if the path exists and is not a socket of this user, or if its directory is open to others,
 * - TRANSPORT_FAILED.
 */
export function ipc(options: IpcOptions): Transport {
  if (!isObject(options)) {
    throw new ZooKeeperError('BAD_OPTIONS', "ipc() takes an object, e.g. { path: '/run/user/1000/zoo/1.sock' }")
  }
  throwIfAny('ipc()', optionErrors(options, { path: pathError }, { required: ['path'] }))
  return withBlueprint(new IpcTransport(options.path), { kind: 'ipc', options: { path: options.path } })
}

class IpcTransport implements Transport {
  readonly address: string
  readonly #path: string
  readonly #sockets = new StreamSockets()

  constructor(path: string) {
    this.#path = path
    this.address = formatIpcAddress(path)
  }

  understands(address: string): boolean {
    return parseIpcAddress(address) !== undefined
  }

  async listen(accept: (connection: Connection) => void): Promise<void> {
    this.#sockets.reserve()
    try {
      if (onWindows) await this.#bind(accept)
      else {
        prepareDirectory(this.#path)
        await withLock(this.#path, pause, async () => {
          await removeStale(this.#path)
          await this.#bind(accept)
          chmodSync(this.#path, 0o600)
        })
      }
    } catch (error) {
      this.#sockets.release()
      throw error
    }
  }

  #bind(accept: (connection: Connection) => void): Promise<void> {
    const at = [{ path: this.#path }]
    return this.#sockets.listen({ server: createServer(), event: 'connection', at, address: this.address }, accept)
  }

  async dial(address: string, { signal }: { readonly signal: AbortSignal }): Promise<Connection> {
    const path = parseIpcAddress(address)
    if (path === undefined) {
      throw transportError('TRANSPORT_FAILED', `'${address}' is no address of this transport: ipc:///path`)
    }
    if (!onWindows && !signal.aborted && !isOwnSocket(path)) {
      throw transportError('TRANSPORT_FAILED', `cannot reach ${address}: there is no socket of this user`)
    }
    return this.#sockets.dial({ address, signal, event: 'connect', open: () => connect({ path }) })
  }

  close(): Promise<void> {
    return this.#sockets.close()
  }
}

const SCHEME = 'ipc://'
const PIPE = '\\\\.\\pipe\\'
/** The capacity of `sockaddr_un` without the final NUL. A longer path is silently truncated to another socket's. */
const PATH_BYTES_MAX = process.platform === 'linux' ? 107 : 103

export function formatIpcAddress(path: string): string {
  return `${SCHEME}${path.replaceAll('\\', '/')}`
}

/** The path in `ipc:///path`, or undefined if it is invalid. On Windows `ipc:////./pipe/a` is `\\.\pipe\a`. */
export function parseIpcAddress(address: string, platform: NodeJS.Platform = process.platform): string | undefined {
  if (!address.startsWith(SCHEME)) return undefined
  const rest = address.slice(SCHEME.length)
  const path = platform === 'win32' ? rest.replaceAll('/', '\\') : rest
  return pathError(path, platform) === undefined ? path : undefined
}

/** The validation error for the path of a socket. Undefined if it is valid. */
function pathError(path: unknown, platform: NodeJS.Platform = process.platform): string | undefined {
  if (typeof path !== 'string' || path === '') return 'must be a non-empty string'
  if (path.includes('\0')) return 'must not contain NUL'
  if (platform === 'win32') {
    return path.startsWith(PIPE) && path.length > PIPE.length ? undefined : `must begin with ${PIPE}`
  }
  if (!isAbsolute(path) || path.endsWith('/')) return 'must be absolute and name a file'
  const bytes = Buffer.byteLength(path)
  return bytes <= PATH_BYTES_MAX ? undefined : `must have at most ${PATH_BYTES_MAX} bytes, not ${bytes}`
}

/** Creates the directory, or checks the existing one. Throws BAD_OPTIONS. */
function prepareDirectory(path: string): void {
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
