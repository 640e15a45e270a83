/** Validates the new data directory of an import or restore, and the tree that will go into it. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { peerNumbers } from '../../host/options/peer-options.js'
import { hasCode, ZooKeeperError } from '../../model/errors.js'
import { isPeerId, MAX_PEER_ID, type PeerId } from '../../model/ids.js'
import { type FlagValues, refuse } from '../command.js'
import type { directoryFlags } from './import-flags.js'
import { type NewDirectory, requireUnused } from './new-directory.js'
import { noteOn, type TreeCopy } from './tree-copy.js'

type DirectoryFlags = FlagValues<typeof directoryFlags>

const BUILT_IN_SCHEMES = ['world', 'digest', 'ip', 'sasl', 'x509']

/** Rejects with BAD_ARGUMENTS or STORAGE_FAILED. */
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
  const myid = join(dataDir, 'myid')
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
