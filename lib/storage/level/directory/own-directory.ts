/**
 * Finds the directory of a peer, or creates one for its first start.
 * - Nothing in an existing directory is changed, not even its mode, until it is known to be this peer's.
 * - The peer's own directory is private, because it holds the passwords of sessions.
 * - If another user owns the given directory, such as the root of a volume, the data go into a directory below it.
 */

import { chmod, readdir, realpath, stat } from 'node:fs/promises'
import path from 'node:path'
import { ZooKeeperError } from '../../../model/errors.ts'
import { syncDirectory } from '../../../platform/files/durable-file.ts'
import { makeFolder } from '../../../platform/files/file-owner.ts'
import { noteNames, type StorageIdentity } from '../../storage.ts'
import { readIdentity } from './identity.ts'

const PRIVATE = 0o700
/** The subdirectory that the peer uses when `dataDir` belongs to another user. */
const SUBDIRECTORY = 'vivarium'
/** LevelDB's paths are limited to MAX_PATH, which is 260 with the final NUL. */
const WINDOWS_PATH_MAX = 259 - '/history/MANIFEST-000000'.length
/** Exists until a first start has finished. */
export const FIRST_START = 'first-start'
/** Exists while `recover` replaces the contents (replacement.ts). */
export const RECOVERING = 'recovering'
/** See inode-file.ts. */
export const INODE = 'inode'
/** That file and those of metadata-files.ts. They may exist before the first start. */
export const METADATA_FILES: readonly string[] = [INODE, ...noteNames.map(name => `${name}.note`)].flatMap(file => [
  file,
  `${file}.new`,
])

/** What version control, desktops, file systems and storage servers put into an empty directory. */
const LEFT_BY_TOOLS = [
  /^\.(git|hg)?(keep|ignore|attributes)$|^\.(empty|placeholder)$/,
  /^\.(DS_Store|localized|Trashes|fseventsd|Spotlight-V100|TemporaryItems|apdisk|_.*)$/,
  /^(Thumbs\.db|desktop\.ini|System Volume Information|\$RECYCLE\.BIN)$/i,
  /^\.(directory|Trash-\d+)$/,
  /^(lost\+found|a?quota\.(user|group)|\.(snapshots?|trashcan|glusterfs|(nfs|fuse_hidden)[\da-f]+))$/,
  // store/file/host-locks.ts, if this is a state directory of systemd.
  /^vivarium-locks-\d+$/,
] as const

export function isLeftByTool(name: string): boolean {
  return LEFT_BY_TOOLS.some(pattern => pattern.test(name))
}

interface OwnDirectory {
  /** The canonical path. */
  readonly location: string
  /** For the operator. */
  readonly warnings: readonly string[]
}

/**
 * Creates `dataDir` if it does not exist.
 * @param requireOwn throws for the identity of another peer
 * Rejects with the error of `requireOwn`, with DATA_TOO_NEW, with DATA_CORRUPT if `dataDir` holds foreign files, or
 * with STORAGE_FAILED if its path is too long.
 */
export async function ownDirectory(
  dataDir: string,
  requireOwn: (identity: StorageIdentity) => void,
): Promise<OwnDirectory> {
  await makeDirectory(dataDir)
  const found = await locateData(dataDir)
  requireShortPath(found)
  const isEmpty = await requireOwnOrEmpty(found, requireOwn)
  const isOurs = await makePrivate(found)
  const location = isOurs || !isEmpty ? found : path.join(found, SUBDIRECTORY)
  if (location !== found) {
    await makeDirectory(location)
    await makePrivate(location)
  }
  const mode = await openMode(location)
  if (mode === 0) return { location, warnings: [] }
  const warning =
    `other users may read ${location} (mode ${mode.toString(8)}), which holds the passwords of sessions. This process ` +
    'cannot change that: make the user it runs as the owner, with mode 700'
  return { location, warnings: [warning] }
}

/** The directory with the data: `dataDir` or the one below it. Rejects if `dataDir` does not exist. */
export async function locateData(dataDir: string): Promise<string> {
  const location = await realpath(dataDir)
  const below = path.join(location, SUBDIRECTORY)
  return !(await holdsData(location)) && (await holdsData(below)) ? below : location
}

/** LevelDB would report a path that Windows cannot open as a lock that another process holds. */
function requireShortPath(location: string): void {
  if (process.platform !== 'win32' || location.length <= WINDOWS_PATH_MAX) return
  throw new ZooKeeperError(
    'STORAGE_FAILED',
    `the path ${location} has ${location.length} characters. On Windows, LevelDB needs a data directory whose path ` +
      `has at most ${WINDOWS_PATH_MAX}. Choose a shorter one.`,
  )
}

async function holdsData(location: string): Promise<boolean> {
  const names = await namesIn(location)
  return ['identity', FIRST_START, RECOVERING, 'log', 'tree', 'mark', ...METADATA_FILES].some(name =>
    names.includes(name),
  )
}

/** Empty if there is no such folder. One that cannot be read may hold data, so that is an error. */
export async function namesIn(location: string): Promise<string[]> {
  return readdir(location).catch(error => (['ENOENT', 'ENOTDIR'].includes(error.code) ? [] : Promise.reject(error)))
}

async function makeDirectory(location: string): Promise<void> {
  // Windows answers EPERM for the root of a drive, though it exists.
  if (path.resolve(location) === path.parse(path.resolve(location)).root) return
  const made = await makeFolder(location)
  if (made !== undefined) await syncDirectory(path.dirname(path.resolve(made)))
}

/** False if the directory belongs to another user. */
async function makePrivate(location: string): Promise<boolean> {
  if ((await openMode(location)) === 0) return true
  try {
    await chmod(location, PRIVATE)
    return true
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EPERM') throw error
    return false
  }
}

/** The mode of a directory that other users can enter or read, else 0. Windows has no such bits. */
async function openMode(location: string): Promise<number> {
  const mode = (await stat(location)).mode & 0o7777
  return process.platform === 'win32' || (mode & 0o077) === 0 ? 0 : mode
}

/** True if the directory holds no peer data. Throws for foreign files and for another peer's data. */
async function requireOwnOrEmpty(location: string, requireOwn: (identity: StorageIdentity) => void): Promise<boolean> {
  const names = await readdir(location)
  if (names.includes('identity')) {
    requireOwn(await readIdentity(location))
    return false
  }
  if (names.includes(FIRST_START)) return false
  if (names.includes(RECOVERING)) {
    throw new ZooKeeperError(
      'DATA_CORRUPT',
      `${location}: a recovery was interrupted. Run the same command again: vivarium recover`,
    )
  }
  // An interrupted first start may have left an empty subdirectory.
  const begun = names.includes(SUBDIRECTORY) && (await namesIn(path.join(location, SUBDIRECTORY))).length === 0
  const own = ['owner', ...METADATA_FILES, ...(begun ? [SUBDIRECTORY] : [])]
  const foreign = names.filter(name => !own.includes(name) && !isLeftByTool(name))
  if (foreign.length === 0) return true
  if (foreign.some(name => /^(version-2|(snapshot|log)\.[\da-f]+(\.gz|\.snappy)?)$/.test(name)))
    throw new ZooKeeperError(
      'DATA_CORRUPT',
      `${location} holds the data of Apache ZooKeeper, which a peer does not read. Import them for one member: ` +
        `vivarium import ${location} --data-dir ${location} --id ID --ensemble NAME --yes. ` +
        'Move the data of the other members aside, and give them an empty directory.',
    )
  throw new ZooKeeperError(
    'DATA_CORRUPT',
    `${location} has no identity file but is not empty (${foreign.slice(0, 5).join(', ')}). If it is the data directory ` +
      'of a peer, restore that file from a backup of this very directory, or move the directory away and start with an ' +
      'empty one; if not, choose another.',
  )
}
