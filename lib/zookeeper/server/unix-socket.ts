/**
 * The client port as a Unix socket, on Windows as a named pipe.
 *
 * - The socket appears at its path with its final mode, whatever the umask is. It is created in the private lock
 *   directory and then renamed.
 * - A stale socket of a dead process is replaced. No other file is.
 */
import { chmodSync, lstatSync, renameSync, rmSync } from 'node:fs'
import { resolve as resolvePath } from 'node:path'
import { reasonIn, ZooKeeperError } from '../../model/errors.js'
import type { ClientClock } from '../../platform/clock.js'
import type { Listener } from '../../platform/transport/listener.js'
import { removeStale, withLock } from '../../platform/transport/socket-file.js'

export class UnixSocket {
  readonly #listener: Listener
  readonly #clock: ClientClock
  #file: { readonly path: string; readonly inode: number } | undefined

  constructor(listener: Listener, clock: ClientClock) {
    this.#listener = listener
    this.#clock = clock
  }

  /** @throws PORT_IN_USE; BAD_OPTIONS if another file is there; TRANSPORT_FAILED */
  async open(path: string, mode: number, backlog: number): Promise<void> {
    const name = `clientPort.path ${path}`
    if (process.platform === 'win32') return void (await this.#listener.listen(name, [{ path, backlog }]))
    const pause = (ms: number) => new Promise<void>(resolve => this.#clock.schedule(ms, resolve))
    try {
      await withLock(path, pause, async lock => {
        await removeStale(path)
        const hidden = `${lock}/s`
        await this.#listener.listen(name, [{ path: hidden, backlog }])
        chmodSync(hidden, mode)
        this.#file = { path: resolvePath(path), inode: lstatSync(hidden).ino }
        renameSync(hidden, path)
      })
    } catch (cause) {
      if (cause instanceof ZooKeeperError) throw cause
      const message = `${name}: its directory must exist and be writable (${reasonIn(cause)})`
      throw new ZooKeeperError('TRANSPORT_FAILED', message, { cause })
    }
  }

  close(): Promise<void> {
    const file = this.#file
    try {
      if (file !== undefined && lstatSync(file.path).ino === file.inode) rmSync(file.path)
    } catch {
      // The file is gone, or the process has dropped its privileges. The next start removes what is left.
    }
    return this.#listener.close()
  }
}
