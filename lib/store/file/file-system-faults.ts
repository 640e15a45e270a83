/** Names what a file system lacks for a store, as exFAT, SMB and the shared folders of virtual machines may. */
import { randomUUID } from 'node:crypto'
import { link, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { removeFile, syncDirectory } from '../../platform/files/durable-file.ts'

/** By system call. Windows answers a link on FAT with EISDIR. */
const LACKS: ReadonlyMap<string | undefined, readonly [lack: string, codes: readonly (string | undefined)[]]> = new Map(
  [
    ['link', ['has no hard links', ['EPERM', 'ENOTSUP', 'ENOSYS', 'EMLINK', 'EISDIR']]],
    ['fsync', ['cannot sync a file or a directory', ['EINVAL', 'ENOTSUP', 'ENOSYS', 'EBADF']]],
  ],
)

/** Completes "the file system …". Undefined for any other error. */
export function lackOfFileSystem({ syscall, code }: NodeJS.ErrnoException): string | undefined {
  const [lack, codes] = LACKS.get(syscall) ?? []
  return codes?.includes(code) ? lack : undefined
}

/** Rejects with the error that a store in this folder would meet. */
export async function tryFileSystem(folder: string): Promise<void> {
  const [file, second] = [join(folder, `${randomUUID()}.tmp`), join(folder, `${randomUUID()}.tmp`)]
  try {
    await writeFile(file, '')
    await link(file, second)
  } finally {
    await Promise.all([file, second].map(removeFile))
  }
  await syncDirectory(folder)
}
