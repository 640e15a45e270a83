/**
 * Creates the data directory of a new ensemble's first member. Every Stat keeps all its fields from the source.
 * - The data is built under a temporary name, read back, compared and then renamed, so no peer starts from a part.
 * - It goes into `<dataDir>/vivarium`, where both `Peer.open` and `vivarium serve` find it. The directory of a
 *   peer that waits to join gets it by restored-data.ts.
 * - The member is the origin of its ensemble, so empty members sync from it (Z29). Its epochs follow the source's.
 */

import { existsSync, readFileSync } from 'node:fs'
import { lchown, mkdtemp, readdir, realpath, rm, stat } from 'node:fs/promises'
import path from 'node:path'
import { installTree, prepareTree } from '../../host/backup/restored-tree.ts'
import { peerNumbers } from '../../host/options/peer-options.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import { isPeerId, MAX_PEER_ID, type PeerId } from '../../model/ids.ts'
import type { ReplicaImage } from '../../model/tree/replica-image.ts'
import type { Znode } from '../../model/tree/znode.ts'
import { later, zxid } from '../../model/zxid.ts'
import { renameEntry, syncDirectory, unlessMissing } from '../../platform/files/durable-file.ts'
import { lockFile } from '../../platform/files/file-lock.ts'
import { makeFolder } from '../../platform/files/file-owner.ts'
import { HELD } from '../../storage/level/directory/directory-lock.ts'
import { FIRST_START, RECOVERING } from '../../storage/level/directory/own-directory.ts'
import { adoptRestored, RESTORED } from '../../storage/level/directory/restored-data.ts'
import { REJOINING, SUPERSEDED } from '../../storage/level/level-location.ts'
import { LevelStorage } from '../../storage/level/level-storage.ts'
import { chunksOf } from '../../storage/snapshot-chunks.ts'
import { type FlagValues, refuse } from '../command.ts'
import { withOwnBusKeys } from './bus-keys.ts'
import type { directoryFlags } from './import-flags.ts'
import { ancestorsOf, differingPaths, EMPTY_ZNODE, listed, noteOn, type TreeCopy, type Znodes } from './tree-copy.ts'

interface NewDirectory {
  readonly dataDir: string
  readonly ensemble: string
  readonly peer: PeerId
}

const BELOW = 'vivarium'
/** A peer uses `<dataDir>/vivarium` only if `dataDir` itself has none of these names. */
const NAMES_OF_A_PEER = ['identity', FIRST_START, RECOVERING, 'log', 'tree', 'mark']

/** With one of these, a directory in its first start has, or had, the data of a member. */
const NAMES_OF_A_MEMBER = ['identity', RECOVERING, REJOINING, SUPERSEDED]

/**
 * Resolves with the directory of a peer that waits to join, if `dataDir` is one. Other files may be there, such as
 * ZooKeeper's own. Rejects with BAD_ARGUMENTS if it may hold the data of a peer.
 */
async function requireUnused(dataDir: string): Promise<string | undefined> {
  const namesIn = async (folder: string): Promise<string[]> => (existsSync(folder) ? readdir(folder) : [])
  const used = (await namesIn(dataDir)).filter(name => NAMES_OF_A_PEER.includes(name))
  // With `below`, the rest of the directory must stay: it may hold `myid` and the source of the import.
  const location = used.length > 0 ? dataDir : path.join(dataDir, BELOW)
  const names = await namesIn(location)
  if (names.length === 0) return undefined
  if (names.includes(FIRST_START) && !names.some(name => NAMES_OF_A_MEMBER.includes(name))) return realpath(location)
  refuse(
    `${location} may hold the data of a peer${used.length > 0 ? ` (${listed(used)})` : ''}. ` +
      'To give those up, stop all members, move all that is in that folder away on each, and repeat this command on ' +
      'one. To keep them, name a new directory, or write to the running ensemble: vivarium import SOURCE --server LIST',
  )
}

/**
 * @example await writeNewDirectory(copy, { dataDir: './data/1', ensemble: 'shop', peer: 1 as PeerId })
 * @returns notes for the operator
 * Rejects with BAD_ARGUMENTS, STORAGE_FAILED, or the reason of `signal`. The directory then has no new data.
 */
export async function writeNewDirectory(copy: TreeCopy, target: NewDirectory, signal?: AbortSignal): Promise<string[]> {
  const waiting = await requireUnused(target.dataDir)
  await makeFolder(target.dataDir)
  const dataDir = await mkdtemp(path.join(waiting ?? target.dataDir, 'importing-'))
  try {
    const state = stateOf(withOwnBusKeys(copy))
    await fill(new LevelStorage({ ...target, dataDir }), state, copy.epoch)
    await check(new LevelStorage({ ...target, dataDir }), state.znodes)
    await giveToOwner(dataDir)
    signal?.throwIfAborted()
    if (waiting !== undefined) return await handOver(dataDir, waiting, target)
    await renameEntry(dataDir, path.join(target.dataDir, BELOW))
    await syncDirectory(target.dataDir)
    await syncDirectory(path.dirname(path.resolve(target.dataDir)))
    return []
  } finally {
    await rm(dataDir, { recursive: true, force: true })
  }
}

/** After `sudo`, the user of the service could not read the data. */
async function giveToOwner(built: string): Promise<void> {
  const { uid, gid } = await stat(path.dirname(built))
  if (process.geteuid?.() !== 0 || uid === 0) return
  for (const name of [...(await readdir(built, { recursive: true })), '.'])
    await lchown(path.join(built, name), uid, gid).catch(error => {
      // Root in a container may lack the capability.
      if (error.code !== 'EPERM') throw error
    })
}

/** A waiting peer that runs holds the lock, and moves the data in place itself. */
async function handOver(built: string, waiting: string, { dataDir, ensemble }: NewDirectory): Promise<string[]> {
  // The peer may have joined an ensemble meanwhile.
  await requireUnused(dataDir)
  // This comes first: a peer that sees the data releases its lock briefly, and fails if it cannot take it again.
  const lock = await lockFile(path.join(waiting, HELD), false).catch(unlessMissing)
  try {
    await rm(path.join(waiting, RESTORED), { recursive: true, force: true })
    await renameEntry(built, path.join(waiting, RESTORED))
    await syncDirectory(waiting)
    if (lock === undefined) {
      const name = JSON.stringify(ensemble)
      return [
        `a peer that waits there takes the data at once if its ensemble is ${name}, or else when it starts as ${name}`,
      ]
    }
    await adoptRestored(waiting)
    return []
  } finally {
    await lock?.release()
  }
}

interface State extends Pick<ReplicaImage, 'zxid' | 'time' | 'digest'> {
  readonly znodes: Znodes
}

function stateOf(copy: TreeCopy): State {
  const znodes = new Map<string, Znode>(copy.znodes)
  for (const ancestor of ancestorsOf(copy.root)) znodes.set(ancestor, { ...EMPTY_ZNODE, cversion: 1 })
  // A store at zxid 0 counts as empty.
  return { ...prepareTree(znodes, later(copy.zxid, zxid(0, 1))), znodes }
}

async function fill(storage: LevelStorage, { znodes, ...header }: State, epoch: number): Promise<void> {
  await storage.open()
  try {
    await installTree(storage, header, chunksOf([...znodes], []))
    await storage.saveEpochs({ accepted: epoch, current: 0, origin: true })
  } finally {
    await storage.close()
  }
}

async function check(storage: LevelStorage, znodes: Znodes): Promise<void> {
  const { nodes } = (await storage.open()).image
  try {
    const wrong = differingPaths(znodes, new Map(nodes))
    if (wrong.length > 0) throw new ZooKeeperError('STORAGE_FAILED', `znodes read back differently: ${listed(wrong)}`)
  } finally {
    await storage.close()
  }
}

type DirectoryFlags = FlagValues<typeof directoryFlags>

const BUILT_IN_SCHEMES = ['world', 'digest', 'ip', 'sasl', 'x509']

/** Validates the target of an import or restore. Rejects with BAD_ARGUMENTS or STORAGE_FAILED. */
export async function directoryTarget(dataDir: string, flags: DirectoryFlags): Promise<NewDirectory> {
  const { ensemble = 'vivarium' } = flags
  if (dataDir === '' || dataDir === ':memory:') refuse(`--data-dir ${JSON.stringify(dataDir)} names no directory`)
  if (ensemble === '' || Buffer.byteLength(ensemble) > 255) refuse('--ensemble: a name has 1 to 255 bytes')
  await requireUnused(dataDir).catch(unwritable(dataDir))
  return { dataDir, ensemble, peer: peerOf(flags, dataDir) }
}

export function unwritable(dataDir: string): (cause: Error) => never {
  return cause => {
    if (hasCode(cause, 'BAD_ARGUMENTS')) throw cause
    throw new ZooKeeperError('STORAGE_FAILED', `${dataDir} cannot be written: ${cause.message}`, { cause })
  }
}

function peerOf(flags: DirectoryFlags, dataDir: string): PeerId {
  const myid = path.join(dataDir, 'myid')
  const id = flags.id ?? (existsSync(myid) ? Number(readFileSync(myid, 'utf8')) : 1)
  return isPeerId(id) ? id : refuse(`${myid} has no id from 1 to ${MAX_PEER_ID}. Name one with --id`)
}

/** Returns notes on the options that the peers will need. Throws DATA_TOO_LARGE for a znode over the hard limit. */
export function checkLimits({ znodes }: TreeCopy): string[] {
  const { byDefault, max } = peerNumbers.dataBytesMax
  const large: string[] = []
  const schemes = new Set<string>()
  for (const [path, { data, acl }] of znodes) {
    const bytes = data?.length ?? 0
    if (bytes > max)
      throw new ZooKeeperError('DATA_TOO_LARGE', `${path} has ${bytes} bytes, and a znode holds at most ${max}`, {
        path,
      })
    if (bytes > byDefault) large.push(path)
    for (const { scheme } of acl) if (!BUILT_IN_SCHEMES.includes(scheme)) schemes.add(JSON.stringify(scheme))
  }
  return [
    ...noteOn(`raise dataBytesMax (jute.maxbuffer) for the znodes with more than ${byDefault} bytes`, large),
    ...noteOn('ACL entries grant nothing until the peers have their schemes', [...schemes]),
  ]
}
