/**
 * Converts between `ipc:///path` and the path of a local socket. On Windows `ipc:////./pipe/name` is `\\.\pipe\name`.
 */
import { isAbsolute } from 'node:path'

const SCHEME = 'ipc://'
const PIPE = '\\\\.\\pipe\\'
/** The capacity of `sockaddr_un` without the final NUL. A longer path is silently truncated to another socket's. */
const PATH_BYTES_MAX = process.platform === 'linux' ? 107 : 103

export function formatIpcAddress(path: string): string {
  return `${SCHEME}${path.replaceAll('\\', '/')}`
}

/** The path. Undefined if the address is invalid. */
export function parseIpcAddress(address: string, platform: NodeJS.Platform = process.platform): string | undefined {
  if (!address.startsWith(SCHEME)) return undefined
  const rest = address.slice(SCHEME.length)
  const path = platform === 'win32' ? rest.replaceAll('/', '\\') : rest
  return complaintAboutPath(path, platform) === undefined ? path : undefined
}

/** The validation error for the path of a socket. Undefined if it is valid. */
export function complaintAboutPath(path: unknown, platform: NodeJS.Platform = process.platform): string | undefined {
  if (typeof path !== 'string' || path === '') return 'path must be a text'
  if (path.includes('\0')) return 'path must not contain NUL'
  if (platform === 'win32') {
    return path.startsWith(PIPE) && path.length > PIPE.length ? undefined : `path must begin with ${PIPE}`
  }
  if (!isAbsolute(path) || path.endsWith('/')) return 'path must be absolute and name a file'
  const bytes = Buffer.byteLength(path)
  return bytes <= PATH_BYTES_MAX ? undefined : `path has ${bytes} bytes, a socket's may have ${PATH_BYTES_MAX}`
}
