/** Makes the folder of default-folder.ts ready for a member. */
import { randomBytes } from 'node:crypto'
import { accessSync, constants, existsSync } from 'node:fs'
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { ZooKeeperError } from '../../model/errors.ts'
import { FileProcesses, PROCESSES } from '../../store/file/file-processes.ts'
import { lackOfFileSystem, tryFileSystem } from '../../store/file/file-system-faults.ts'
import { createOnce } from '../../store/file/folder-files.ts'
import { namesIn } from '../files.ts'
import type { Variables } from '../variables.ts'
import { FOLDER, inFolder, SECRET, STORE, storeOf } from './default-folder.ts'

const ELSEWHERE =
  'Set VIVARIUM_DATA_DIR to a directory that this user can write, or VIVARIUM_DATA_DIR=:memory: to keep no data'
const ON_DISK = 'Set VIVARIUM_DATA_DIR to a directory on a local disk, or VIVARIUM_DATA_DIR=:memory: to keep no data'

/**
 * Creates what the folder lacks. Processes that do so at the same time get the same secret.
 * @throws BAD_OPTIONS if it cannot be written, is on an unfit file system, or has lost its secret
 */
export async function prepareFolder(variables: Variables): Promise<void> {
  const folder = inFolder()
  try {
    await mkdir(folder, { recursive: true, mode: 0o700 })
    accessSync(folder, constants.R_OK | constants.W_OK)
    await createOnce(join(folder, '.gitignore'), '*\n')
    await tryFileSystem(folder)
    // The listing comes first: another process writes the secret before its store. A lock alone needs no secret.
    const stores = namesIn(folder).filter(name => name.startsWith(STORE))
    const hasData = stores.some(store => namesIn(join(folder, store)).some(name => name.endsWith('.object')))
    if (!hasData) await createOnce(join(folder, SECRET), `${randomBytes(32).toString('hex')}\n`)
    await new FileProcesses(join(storeOf(variables), PROCESSES)).endCopies()
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException
    const lack = lackOfFileSystem(cause as NodeJS.ErrnoException)
    if (lack !== undefined)
      throw new ZooKeeperError('BAD_OPTIONS', `start: the file system of ${folder} ${lack} (${code}). ${ON_DISK}`, {
        cause,
      })
    const ifCopied = existsSync(folder) ? `. If a build has copied it, add the line ${FOLDER} to .dockerignore` : ''
    throw new ZooKeeperError('BAD_OPTIONS', `start: ${folder} cannot be written (${code}). ${ELSEWHERE}${ifCopied}`, {
      cause,
    })
  }
  if (existsSync(join(folder, SECRET))) return
  throw new ZooKeeperError(
    'BAD_OPTIONS',
    `start: ${folder} has a store, and lacks the file ${SECRET} that opens it. Put that file back. ` +
      'To begin empty, stop the processes that use the folder, and then delete it',
  )
}
