/** Says from where a process uses a directory. A host and its containers may mount one directory in different ways. */
import { createHash, randomUUID } from 'node:crypto'
import { readlink, stat, statfs } from 'node:fs/promises'
import { kernelHere } from '../../platform/files/kernel-id.ts'

/** Both are words without blanks. */
export interface ProcessPlace {
  /** Equal for processes that see each other's file locks in the directory, or ran before and after a reboot. */
  readonly locks: string
  /** Equal for processes that share the loopback interface. */
  readonly network: string
}

export const OVERLAYFS = 0x794c7630
/** ext4, XFS, Btrfs, ZFS, F2FS and tmpfs too. Only one kernel at a time has such a file system, and all its locks. */
const LOCAL: ReadonlySet<number> = new Set([
  OVERLAYFS,
  0xef53,
  0x58465342,
  0x9123683e,
  0x2fc12fc1,
  0xf2f52010,
  0x1021994,
])

export async function placeOf(directory: string): Promise<ProcessPlace> {
  // The containers of other systems run under Linux, in a virtual machine.
  if (process.platform !== 'linux') return { locks: process.platform, network: process.platform }
  const [kernel, namespace, fileSystem, { dev }] = await Promise.all([
    kernelHere(),
    readlink('/proc/self/ns/net').catch(() => ''), // a sandbox may hide it
    statfs(directory).catch(() => undefined), // then it does not count as local
    stat(directory),
  ])
  const isLocal = fileSystem !== undefined && LOCAL.has(fileSystem.type)
  // A sandbox may hide the kernel. The same device number on two machines must not look like one mount.
  const mount = `${kernel ?? randomUUID()} ${dev}`
  return { locks: isLocal ? 'local' : digest(mount), network: digest(`${kernel} ${namespace}`) }
}

export function digest(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 32)
}
