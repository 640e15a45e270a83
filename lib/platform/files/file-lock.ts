/**
 * An exclusive lock on a file, between processes, containers, threads and copies of this package.
 * It belongs to one open descriptor and ends when that is closed, or when its thread or process ends. Closing other
 * descriptors of the file changes nothing. Node has no call for such a lock.
 * - BSD, macOS and Windows lock as they open the file. On Windows nothing else can then open it.
 * - On Linux the command `flock` locks the descriptor that it inherits. The lock outlives the command.
 * - Without `flock`, an abstract socket name serves as the lock. Other containers do not see it.
 */

import { spawn } from 'node:child_process'
import { closeSync, constants, fstatSync, openSync } from 'node:fs'
import { createServer } from 'node:net'
import { isShortage } from '../descriptors.ts'

export interface FileLock {
  release(): Promise<void>
}

/** O_EXLOCK of BSD and UV_FS_O_EXLOCK of libuv on Windows, which Node does not name. */
const EXCLUSIVE: ReadonlyMap<string, number> = new Map([
  ...['darwin', 'freebsd', 'openbsd', 'netbsd'].map(system => [system, 0x20 | constants.O_NONBLOCK] as const),
  ['win32', 0x1000_0000],
])
/** The size of `sun_path` on Linux. */
const NAME_BYTES = 108
const NONE: FileLock = { release: async () => {} }

/**
 * Resolves with undefined while another descriptor has the lock. Rejects as `open` does.
 * @param create creates the file if it is missing
 */
export async function lockFile(file: string, create: boolean): Promise<FileLock | undefined> {
  const flags = constants.O_RDWR | (create ? constants.O_CREAT : 0)
  const exclusive = EXCLUSIVE.get(process.platform)
  if (exclusive !== undefined) return lockByOpen(file, flags | exclusive)
  // A raw descriptor, because Node closes a FileHandle when it is garbage-collected.
  const descriptor = openSync(file, flags, 0o600)
  let lock: FileLock | undefined
  try {
    const answer = await lockByCommand(descriptor)
    lock = answer === 'unable' ? await lockByName(nameOf(descriptor)) : answer === 'locked' ? NONE : undefined
  } finally {
    if (lock === undefined) closeSync(descriptor)
  }
  return lock && { release: () => lock.release().finally(() => closeSync(descriptor)) }
}

function lockByOpen(file: string, flags: number): FileLock | undefined {
  try {
    const descriptor = openSync(file, flags, 0o600)
    return { release: async () => closeSync(descriptor) }
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'EAGAIN' || code === 'EBUSY') return undefined
    // The file system does not support these locks. LevelDB's own lock remains.
    if (code === 'ENOTSUP' || code === 'EOPNOTSUPP') return NONE
    throw error
  }
}

/** `unable`: `flock` is missing or cannot be started, or the file system does not support these locks. */
function lockByCommand(descriptor: number): Promise<'locked' | 'held' | 'unable'> {
  return new Promise((resolve, reject) => {
    try {
      const command = spawn('flock', ['-x', '-n', '0'], { stdio: [descriptor, 'ignore', 'pipe'] })
      let stderr = ''
      // A command that got no descriptors has no streams.
      command.stderr?.on('data', (text: Buffer) => {
        stderr += text.toString()
      })
      command.once('error', error => (isShortage(error) ? reject(error) : resolve('unable')))
      // `flock` prints nothing if the lock is held, and a message if it fails.
      command.once('close', code => resolve(code === 0 ? 'locked' : code === 1 && stderr === '' ? 'held' : 'unable'))
    } catch {
      resolve('unable')
    }
  })
}

/** Earlier releases of vivarium hold the name that is padded with zeros, and must still exclude this one. */
function nameOf(descriptor: number): string {
  const { dev, ino } = fstatSync(descriptor)
  return `\0vivarium/${dev}:${ino}`.padEnd(NAME_BYTES, '\0')
}

/** The kernel frees the name when its thread or process ends. */
function lockByName(path: string): Promise<FileLock | undefined> {
  const server = createServer(socket => socket.destroy()).unref()
  return new Promise((resolve, reject) => {
    // Any other error means that the system has no abstract names. LevelDB's own lock remains.
    server.once('error', (error: NodeJS.ErrnoException) =>
      isShortage(error) ? reject(error) : resolve(error.code === 'EADDRINUSE' ? undefined : NONE),
    )
    const release = () => new Promise<void>(closed => server.close(() => closed()))
    server.listen({ path, exclusive: true }, () => resolve({ release }))
  })
}
