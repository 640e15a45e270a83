/**
 * Proves the end of a process on this host, for a store that knows nothing of processes.
 * - A process has a lock in each folder that it can use, and any free one proves its end. A restart empties /dev/shm
 *   under Docker, /tmp under systemd's `PrivateTmp`, and both under `DynamicUser`, which keeps the state directories.
 * - A lock counts only under the kernel that took it, because a reboot looks like the clone of a running machine.
 * - The folders belong to this user alone, so no other user can forge an end.
 * - A folder that fails gives no proof, and never stops the peer.
 */
import { lstat, mkdir, stat, statfs } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { isAbsolute, join } from 'node:path'
import { bootHere, kernelHere } from '../../platform/files/kernel-id.ts'
import { newLockId } from '../lock-id.ts'
import type { ProcessLocks } from '../process-locks.ts'
import type { ProcessState } from '../store.ts'
import { FileProcesses } from './file-processes.ts'
import { digest, OVERLAYFS } from './process-place.ts'

export interface Host {
  readonly temporaryFolders: readonly string[]
  /** Differs between any two machines that run. Undefined if that is unknown. */
  kernel(): Promise<string | undefined>
  /** Folders that outlast a reboot. Only the id of the boot will do there, since a clone may keep its addresses. */
  readonly lasting?: { readonly folders: readonly string[]; boot(): Promise<string | undefined> }
}

interface Place {
  readonly folder: string
  readonly processes: FileProcesses
}

export class HostLocks implements ProcessLocks {
  readonly #id: string
  readonly #places: readonly Place[]

  /** @param storeName keeps the stores apart, so that the many ends of one fleet do not evict those of another */
  constructor(storeName: string, host: Host = withStateDirectories(thisHost()), id = newLockId()) {
    this.#id = id
    const placesIn = (roots: readonly string[], kernel: Host['kernel']) =>
      roots.map((root): Place => {
        const folder = join(root, `vivarium-locks-${process.getuid?.() ?? 'user'}`)
        const identify = (file: string) => identityOf(file, kernel)
        return { folder, processes: new FileProcesses(join(folder, digest(storeName)), { identify }) }
      })
    const temporary = new Set(host.temporaryFolders)
    const lasting =
      host.lasting && placesIn([...new Set(host.lasting.folders).difference(temporary)], host.lasting.boot)
    this.#places = [...placesIn([...temporary], host.kernel), ...(lasting ?? [])]
  }

  async hold(): Promise<string> {
    const held = await this.#inEach(processes => processes.hold(this.#id))
    return held.length > 0 ? this.#id : ''
  }

  async stateOf(id: string): Promise<ProcessState> {
    const states = await this.#inEach(processes => processes.stateOf(id))
    return states.includes('ended') ? 'ended' : states.includes('running') ? 'running' : 'missing'
  }

  /** The ids of the other processes that may hold a lock. */
  async others(): Promise<string[]> {
    return [...new Set((await this.#inEach(processes => processes.others())).flat())]
  }

  async close(): Promise<void> {
    // A lock is released also if the end cannot be written down.
    await Promise.allSettled(this.#places.map(({ processes }) => processes.close()))
  }

  /** The results from the folders that work. */
  async #inEach<T>(work: (processes: FileProcesses) => Promise<T>): Promise<T[]> {
    const results = await Promise.allSettled(
      this.#places.map(({ folder, processes }) => makePrivate(folder).then(() => work(processes))),
    )
    return results.flatMap(result => (result.status === 'fulfilled' ? [result.value] : []))
  }
}

/** With its temporary folders alone. */
export function thisHost(): Host {
  return { temporaryFolders: [tmpdir(), ...(process.platform === 'linux' ? ['/dev/shm'] : [])], kernel: kernelHere }
}

/** systemd separates several paths by colons. */
function withStateDirectories(host: Host): Host {
  const { STATE_DIRECTORY = '' } = process.env
  return { ...host, lasting: { folders: STATE_DIRECTORY.split(':').filter(isAbsolute), boot: bootHere } }
}

/** On Windows, each user has a temporary folder of their own. */
async function makePrivate(folder: string): Promise<void> {
  await mkdir(folder, { mode: 0o700 }).catch(() => {}) // `lstat` reports that it is missing
  const [found, user] = [await lstat(folder), process.getuid?.()]
  if (!found.isDirectory() || (user !== undefined && (found.uid !== user || (found.mode & 0o077) !== 0)))
    throw new Error(`${folder} is open to other users`)
}

/**
 * A snapshot keeps inode and birth time, and has another device. Overlayfs may get another device with each start of
 * its container. There, a file of the image gets a new birth time when it is opened to be locked.
 */
async function identityOf(file: string, kernelOf: Host['kernel']): Promise<string> {
  const [kernel, { dev, ino, birthtimeNs }] = await Promise.all([kernelOf(), stat(file, { bigint: true })])
  if (kernel === undefined) throw new Error('this machine cannot be told from a clone')
  const isOverlay = birthtimeNs !== 0n && (await statfs(file)).type === OVERLAYFS
  return digest(`${kernel} ${isOverlay ? 0 : dev} ${ino} ${birthtimeNs}`)
}
