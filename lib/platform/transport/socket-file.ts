/**
 * The file of a Unix socket, which outlives a process that was killed.
 *
 * - Only a socket of this user at which no process listens is ever removed.
 * - A symbolic link is never followed.
 */
import { lstatSync, mkdirSync, rmSync, type Stats, unlinkSync } from 'node:fs'
import { connect } from 'node:net'
import { ZooKeeperError } from '../../model/errors.ts'

const CONNECT_MS = 1_000
const LOCK_WAIT_MS = 20
/** The total wait exceeds a probe and a bind, which is all that the lock is held for. */
const LOCK_WAITS = 250

/**
 * Removes a stale socket of this user, to make room for a new one. Call it under the lock.
 * Rejects with PORT_IN_USE if a process listens there, with BAD_OPTIONS if the file is not a socket of this user.
 */
export async function removeStale(path: string): Promise<void> {
  const found = lookAt(path)
  if (found === undefined) return
  if (!found.isSocket() || !isOurs(found)) {
    throw new ZooKeeperError('BAD_OPTIONS', `${path} exists and is not a socket of this user`)
  }
  if (await isAlive(path)) throw new ZooKeeperError('PORT_IN_USE', `another process listens at ${path}`)
  unlinkSync(path)
}

/**
 * Runs `action` while no other starting peer checks the same path. Without the lock, two peers that find the same stale
 * socket could remove each other's new one.
 * A lock that is not released in time was left by a peer that crashed while starting. It is removed.
 * @param action gets the lock, a directory that only this user can enter
 */
export async function withLock(
  path: string,
  pause: (ms: number) => Promise<void>,
  action: (lock: string) => Promise<void>,
): Promise<void> {
  const lock = `${path}.lock`
  for (let waits = 0; !tryMake(lock); waits++) {
    if (waits === LOCK_WAITS) {
      rmSync(lock, { recursive: true, force: true })
      waits = 0
    }
    await pause(LOCK_WAIT_MS)
  }
  try {
    await action(lock)
  } finally {
    rmSync(lock, { recursive: true, force: true })
  }
}

function tryMake(lock: string): boolean {
  try {
    mkdirSync(lock, { mode: 0o700 })
    return true
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false
    throw error
  }
}

/** Whether there is a socket of this user to dial. A socket of another user could eavesdrop on the peers. */
export function isOwnSocket(path: string): boolean {
  const found = lookAt(path)
  return found?.isSocket() === true && isOurs(found)
}

function lookAt(path: string): Stats | undefined {
  return lstatSync(path, { throwIfNoEntry: false })
}

export function isOurs(found: Stats): boolean {
  return found.uid === process.getuid?.()
}

function isAlive(path: string): Promise<boolean> {
  return new Promise(resolve => {
    const socket = connect({ path, timeout: CONNECT_MS })
    const settle = (alive: boolean) => {
      socket.destroy()
      resolve(alive)
    }
    socket.once('connect', () => settle(true))
    socket.once('timeout', () => settle(true)) // a process listens, even if it is too busy to answer
    socket.on('error', (error: NodeJS.ErrnoException) => {
      // Only these codes mean that no process listens. A full backlog (EAGAIN), for example, does not.
      settle(error.code !== 'ECONNREFUSED' && error.code !== 'ENOENT')
    })
  })
}
