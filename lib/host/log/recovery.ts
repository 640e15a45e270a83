/**
 * Recovers the data that the core starts with.
 *
 * - A directory of another peer or ensemble is refused before the core makes any promise with it.
 * - Damaged data are set aside if other voters can replace them (D3). Otherwise they are refused.
 * - The member list in the options is used only if the peer knows of no logged one.
 */

import { describeListChange, waitsForFormer } from '../../core/quorum/list-change.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import { votersOf } from '../../model/members/ensemble-config.ts'
import { type DynamicConfig, MEMBERS_PATH } from '../../model/members/member-list.ts'
import { storedVoterSets } from '../../model/messages/log-summary.ts'
import type { Recovered, Storage } from '../../storage/storage.ts'
import { entriesIn, newestOf, type RecoveredMembers } from '../links/known-members.ts'
import { readMemberMetadata } from '../links/member-metadata.ts'
import type { ResolvedPeerOptions } from '../options/peer-options.ts'

type RecoveryOptions = Pick<ResolvedPeerOptions, 'id' | 'ensemble' | 'config' | 'transport'>

export interface RecoveredPeer extends Recovered {
  readonly members: RecoveredMembers
}

export async function recover(storage: Storage, options: RecoveryOptions): Promise<RecoveredPeer> {
  const recovered = await storage.open().then(
    found => withMembers(found, storage, options),
    (error: unknown) => repair(storage, options, error),
  )
  if (recovered.damage !== undefined && !hasOtherVoters(options, recovered.members.committed)) {
    throw new ZooKeeperError(
      'DATA_CORRUPT',
      `the data were found damaged (${recovered.damage.reason}) and no other voter is there to repair them`,
    )
  }
  const { ensemble, peer } = recovered.identity
  requireEnsemble(ensemble, options)
  if (peer !== options.id) {
    throw new ZooKeeperError(
      'ENSEMBLE_MISMATCH',
      `the data directory belongs to peer ${peer}, not to peer ${options.id}: two peers must never share one, ` +
        'and a peer must not change its id',
    )
  }
  requireOthers(recovered, options)
  return recovered
}

/** Throws ENSEMBLE_MISMATCH unless the ensemble of a data directory is the one in the options. */
export function requireEnsemble(found: string, { ensemble }: Pick<RecoveryOptions, 'ensemble'>): void {
  const why = `the data directory belongs to the ensemble '${found}', not to '${ensemble}'`
  if (found !== ensemble) throw new ZooKeeperError('ENSEMBLE_MISMATCH', why)
}

/**
 * A single voter must not serve data that several voters have committed. It may have missed the last writes, and could
 * not detect that.
 */
function requireOthers({ epochs, image, members }: RecoveredPeer, { id, config }: RecoveryOptions): void {
  const voters = votersOf(config)
  if (voters.size > 1 || !voters.has(id) || newestOf(members.logged, members.committed) !== undefined) return
  const wait = waitsForFormer(storedVoterSets(epochs) ?? [], voters, voters)
  if (wait === undefined) return
  for (const [path] of image.nodes) if (path === MEMBERS_PATH) return
  throw new ZooKeeperError('MEMBERS_MISMATCH', describeListChange(voters, wait))
}

/** Replaces damaged data with an empty store if other voters can fill it. Otherwise throws `damage`. */
export async function repair(storage: Storage, options: RecoveryOptions, damage: unknown): Promise<RecoveredPeer> {
  if (!hasCode(damage, 'DATA_CORRUPT') || storage.beginRepair === undefined) throw damage
  if (!hasOtherVoters(options, (await readMemberMetadata(storage))?.list)) throw damage
  return withMembers(await storage.beginRepair(damage), storage, options)
}

function hasOtherVoters({ id, config }: RecoveryOptions, committed: DynamicConfig | undefined): boolean {
  const members = entriesIn(newestOf(committed, config) ?? config)
  return [...votersOf({ members })].some(voter => voter !== id)
}

/** Ignores the list in the checkpoint. The core finds that one without a scan, and `withApplied` adds it. */
async function withMembers(recovered: Recovered, storage: Storage, options: RecoveryOptions): Promise<RecoveredPeer> {
  const { identity, epochs, suffix } = recovered
  const { incarnation } = identity
  const warnings = [...(recovered.warnings ?? [])]
  const found = await readMemberMetadata(storage, warnings)
  const metadata = found?.incarnation === incarnation ? found : undefined
  const lists = suffix.flatMap(({ txn }) => (txn.kind === 'reconfig' ? [txn.list] : []))
  // A leader proposes a list only after the previous one is committed.
  const committed = newestOf(options.config, metadata?.list, lists.at(-2))
  const members = { incarnation, hasHistory: epochs.current > 0, logged: lists.at(-1), committed, metadata }
  return { ...recovered, warnings, members }
}

/** Adds the list that the core has found in the checkpoint. Throws BAD_OPTIONS if its voters cannot be reached. */
export function withApplied(recovered: RecoveredPeer, applied: DynamicConfig, options: RecoveryOptions): RecoveredPeer {
  const committed = newestOf(recovered.members.committed, applied)
  if (options.transport === undefined && committed !== undefined && hasOtherVoters(options, committed))
    throw new ZooKeeperError('BAD_OPTIONS', 'transport is missing: the logged list of members has other voters')
  return { ...recovered, members: { ...recovered.members, committed } }
}
