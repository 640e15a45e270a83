/**
 * Lists what a data directory holds, without passwords.
 *
 * - It opens the directory like a starting peer, with the same lock and checks. So a peer can start from any directory
 *   that can be inspected.
 * - As at startup, a torn log tail that was never acknowledged is truncated.
 */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { type Member, votersOf } from '../../model/members/ensemble-config.ts'
import type { Proposal, StepTxn, Txn } from '../../model/messages/txn.ts'
import { CONTAINER_SENTINEL, isSentinel, type Owner, ttlOf } from '../../model/tree/znode.ts'
import { formatZxid, zxid } from '../../model/zxid.ts'
import { decodeIdentity } from '../../storage/level/directory/identity.ts'
import { locateData } from '../../storage/level/directory/own-directory.ts'
import { LevelStorage } from '../../storage/level/level-storage.ts'
import { refuse } from '../command.ts'

/**
 * @example for await (const line of inspect('./data/1', { log: true })) console.log(line)
 * Throws DATA_DIR_LOCKED, DATA_CORRUPT, DATA_TOO_NEW, STORAGE_FAILED, and BAD_ARGUMENTS without a data directory.
 */
export async function* inspect(directory: string, options: { readonly log: boolean }): AsyncGenerator<string> {
  const { ensemble, peer } = await identityOf(directory)
  const storage = new LevelStorage({ dataDir: directory, ensemble, peer })
  const { identity, epochs, image, suffix, history } = await storage.open()
  try {
    yield `peer ${identity.peer} of the ensemble ${JSON.stringify(identity.ensemble)}, incarnation ${identity.incarnation}`
    yield `epochs: accepted ${epochs.accepted}, current ${epochs.current}${epochs.origin ? ', the origin of its ensemble' : ''}`
    const [znodes, sessions] = [[...image.nodes].length, [...image.sessions].length]
    yield `checkpoint: ${formatZxid(image.zxid)}, ${znodes} znodes, ${sessions} sessions`
    yield `log: after ${formatZxid(history.base)}, ${suffix.length} transactions after the checkpoint`
    for (const { epoch, first, last } of history.ranges) {
      yield `  epoch ${epoch}: ${formatZxid(zxid(epoch, first))} to ${formatZxid(zxid(epoch, last))}`
    }
    if (!options.log) return
    for await (const batch of storage.readHistory(history.base)) for (const proposal of batch) yield describe(proposal)
  } finally {
    await storage.close()
  }
}

/** Read first, since opening the storage would create a missing directory. */
async function identityOf(directory: string) {
  try {
    const file = join(await locateData(directory), 'identity')
    return decodeIdentity(await readFile(file), file)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    refuse(`${directory} is not the data directory of a peer: it has no identity file`)
  }
}

function describe({ zxid, time, session, cxid, txn }: Proposal): string {
  return `${formatZxid(zxid)}  ${new Date(time).toISOString()}  session 0x${session} call ${cxid}  ${describeTxn(txn)}`
}

function describeTxn(txn: Txn | StepTxn): string {
  switch (txn.kind) {
    case 'create':
      return `create ${JSON.stringify(txn.path)} ${sizeOf(txn.data)}${describeOwner(txn.owner)}`
    case 'setData':
      return `set ${JSON.stringify(txn.path)} ${sizeOf(txn.data)}, version ${txn.version}`
    case 'setAcl':
      return `set the ACL of ${JSON.stringify(txn.path)}, version ${txn.version}`
    case 'check':
      return `check ${JSON.stringify(txn.path)} for version ${txn.version}`
    case 'createSession':
      return `create the session 0x${txn.session}, timeout ${txn.timeoutMs} ms`
    case 'closeSession':
      return `close the session 0x${txn.session}${describeDeletes(txn.deletes ?? [])}`
    case 'error':
      return `refused: ${txn.code}`
    case 'multi':
      return `multi [${txn.steps.map(describeTxn).join('; ')}]`
    case 'reconfig': {
      const { members, former } = txn.list
      const voters = (members: readonly Member[]) => [...votersOf({ members })].join(', ')
      return `list ${members.length} members, voters ${voters(members)}${former ? `, before ${voters(former)}` : ''}`
    }
    default:
      return `${txn.kind} ${JSON.stringify(txn.path)}`
  }
}

function describeDeletes(deletes: readonly { readonly path: string }[]): string {
  return deletes.length === 0 ? '' : `, delete ${deletes.map(({ path }) => JSON.stringify(path)).join(', ')}`
}

function describeOwner(owner: Owner | undefined): string {
  if (owner === undefined) return ''
  if (!isSentinel(owner)) return ', ephemeral'
  return owner === CONTAINER_SENTINEL ? ', container' : `, TTL ${ttlOf(owner)} ms`
}

function sizeOf(data: Uint8Array | null): string {
  return data === null ? 'no data' : `${data.length} bytes`
}
