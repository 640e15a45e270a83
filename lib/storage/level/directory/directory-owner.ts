/**
 * The file `owner` says which process has a data directory open.
 * - The holder of the lock writes it, and removes it at close.
 * - Error messages name the owner from it.
 * - It detects a copy of an open directory. Copy and original would both acknowledge writes as the same peer.
 * - In a copy of the files, `owner` and `lock/held` are not the ones that `owner` describes.
 */
import { createHash } from 'node:crypto'
import { readdir, readFile, readlink, stat, writeFile } from 'node:fs/promises'
import { hostname } from 'node:os'
import path from 'node:path'
import { lockFile } from '../../../platform/files/file-lock.ts'
import { BOOT_ID, kernelHere } from '../../../platform/files/kernel-id.ts'
import { hasApplication } from './application-lock.ts'
import { HELD } from './directory-lock.ts'
import { locateData } from './own-directory.ts'

/** Earlier releases write only the first two fields. */
interface Owner {
  readonly pid: number
  /** The call site that opened the directory. */
  readonly opener: string
  readonly directory?: string
  readonly host?: string
  /** Where `pid` is valid: see `systemHere`. */
  readonly system?: string
  /** The birth time of this file, which a copied file does not keep. '0' if the file system has none. */
  readonly born?: string
  /** Device and inode of the lock file. The process owns the directory as long as it has this file open. */
  readonly held?: string | undefined
  /** PM2's `pm_id`, which an instance keeps in a reload. */
  readonly pm2Id?: string | undefined
}

const FILE = 'owner'
const LOCK_ID_BYTES = 8

/** The caller must hold the lock. */
export async function writeOwner(directory: string, opener: string): Promise<void> {
  const file = path.join(directory, FILE)
  // The file must exist before its birth time can be read. One that a crash left behind keeps its birth time.
  await writeFile(file, '', { mode: 0o600 })
  const { pm_id } = process.env
  const owner: Owner = {
    pid: process.pid,
    opener,
    directory,
    host: hostname(),
    system: await systemHere(),
    born: await birthOf(file),
    held: await inodeOf(path.join(directory, HELD)),
    pm2Id: pm_id,
  }
  await writeFile(file, JSON.stringify(owner))
}

/** Completes the message "… is open already". */
export async function describeOwner(directory: string): Promise<string> {
  const owner = await readOwner(directory)
  // The owner has not written the file yet, or has just removed it.
  return owner === undefined ? 'elsewhere' : describe(owner)
}

/** Whether another process holds the lock, and may be the same instance of PM2. Never rejects. */
export async function isHeldByFormerProcess(dataDir: string): Promise<boolean> {
  const { pm_id } = process.env
  try {
    const directory = await locateData(dataDir)
    const owner = await readOwner(directory)
    if (owner?.pid === process.pid || (owner?.pm2Id ?? pm_id) !== pm_id) return false
    const lock = await lockFile(path.join(directory, HELD), false)
    await lock?.release()
    return lock === undefined
  } catch {
    // The directory is new, or opening it will report the error.
    return false
  }
}

export function inThisProcess(opener: string): string {
  return `in this process (pid ${process.pid}), by ${opener}`
}

/**
 * Describes the open directory that this one is a copy of: "/data, in the process with pid 7".
 * Undefined for a directory that was closed, for an original, and for a copy whose original is known to be closed.
 */
export async function openOriginalOf(directory: string): Promise<string | undefined> {
  const owner = await readOwner(directory)
  if (owner === undefined) return undefined
  const held = await inodeOf(path.join(directory, HELD))
  if (owner.held === held && owner.system === (await systemHere())) return undefined
  const open = await isOpen(owner)
  const isCopy =
    owner.born !== undefined && owner.born !== '0' && owner.born !== (await birthOf(path.join(directory, FILE)))
  if (open === false || (open === undefined && !isCopy)) return undefined
  return `${owner.directory}, ${await describe(owner)}`
}

/**
 * The directory id: 32 hexadecimal digits, stable over restarts. Copying the files changes it, cloning the volume does
 * not. The directory must have an identity.
 */
export async function directoryIdOf(directory: string, incarnation: string): Promise<string> {
  const { ino, birthtimeNs } = await stat(path.join(directory, 'identity'), { bigint: true })
  return createHash('sha256').update(`${incarnation} ${ino} ${birthtimeNs}`).digest('hex').slice(0, 32)
}

/**
 * `Recovered.lockId`: names the file `lock/held` in this running kernel. The caller must hold the lock, which proves
 * that all earlier holders have ended. A copy has another file, and a cloned or moved volume another device or kernel.
 * Undefined while the clients of an earlier holder may still run.
 */
export async function lockIdOf(directory: string): Promise<Uint8Array | undefined> {
  const kernel = await kernelHere()
  if (kernel === undefined || (await hasApplication(directory))) return undefined
  const { dev, ino, birthtimeNs } = await stat(path.join(directory, HELD), { bigint: true })
  // The path tells snapshots apart on a network file system, where they may share device and inode.
  const digest = createHash('sha256').update(`${kernel} ${dev} ${ino} ${birthtimeNs} ${directory}`).digest()
  return Uint8Array.from(digest.subarray(0, LOCK_ID_BYTES))
}

async function readOwner(directory: string): Promise<Owner | undefined> {
  try {
    const owner: unknown = JSON.parse(await readFile(path.join(directory, FILE), 'utf8'))
    return owner instanceof Object ? (owner as Owner) : undefined
  } catch {
    // Missing, or incomplete after a power cut, since the file is not synced.
    return undefined
  }
}

async function describe({ pid, opener, host, system }: Owner): Promise<string> {
  const here = system === undefined || system === (await systemHere())
  if (here && pid === process.pid) return inThisProcess(opener)
  return `in the process with pid ${pid}${here ? '' : ` of ${host}`}`
}

/** Whether the owner still has its directory open. Undefined if this process cannot know. */
async function isOpen({ pid, system, held }: Owner): Promise<boolean | undefined> {
  if (held === undefined || system !== (await systemHere())) return undefined
  try {
    process.kill(pid, 0)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ESRCH') return false
  }
  // Another process may have this pid now, or the process may have closed the directory.
  const descriptors = `/proc/${pid}/fd`
  try {
    const files = await Promise.all((await readdir(descriptors)).map(name => inodeOf(path.join(descriptors, name))))
    return files.includes(held)
  } catch {
    return undefined
  }
}

/** Equal for two processes that share a pid space: the same boot of one machine, and the same PID namespace. */
async function systemHere(): Promise<string> {
  try {
    const boot = await readFile(BOOT_ID, 'utf8')
    return `${boot.trim()} ${await readlink('/proc/self/ns/pid')}`
  } catch {
    return hostname()
  }
}

async function birthOf(file: string): Promise<string> {
  return String((await stat(file, { bigint: true })).birthtimeNs)
}

async function inodeOf(file: string): Promise<string | undefined> {
  try {
    const { dev, ino } = await stat(file, { bigint: true })
    return `${dev}:${ino}`
  } catch {
    return undefined
  }
}
