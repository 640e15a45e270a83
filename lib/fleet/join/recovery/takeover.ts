/**
 * Lets restored data replace an ensemble that empty peers have bootstrapped before them, while that has taken no write.
 * - Its leader decides: it checks its log and leaves its ensemble in one step. Its members get a snapshot, and stay.
 * - The list that the leader has adopted records the decision. After a crash the restored peer finds it there.
 */

import { applyTxn } from '../../../core/operations/apply-txn.ts'
import { Replica } from '../../../core/replica.ts'
import { installTree } from '../../../host/backup/restored-tree.ts'
import { type MemberConfig, type MemberState, whyNot } from '../../../host/contracts/join-messages.ts'
import { ZooKeeperError } from '../../../model/errors.ts'
import { epochAfter } from '../../../model/fence.ts'
import { blockingCause, type HealthCause } from '../../../model/health-causes.ts'
import { bootstrapIdOf } from '../../../model/members/lineage.ts'
import { isAfter, later, type Zxid, zxid } from '../../../model/zxid.ts'
import type { Storage } from '../../../storage/storage.ts'
import type { EarlierData, JoiningContext } from '../context.ts'
import { entryFor } from '../entries.ts'
import { type Found, membersAt } from '../peer-query.ts'
import { recoveredList } from './recovered-list.ts'

/**
 * Resolves with the id and member list of the restored peer, or with the reason to wait.
 * Rejects with ENSEMBLE_MISMATCH if the ensemble has taken a write.
 * @param found at least one
 */
export async function takeOver(
  context: JoiningContext,
  data: EarlierData,
  found: readonly Found<MemberState>[],
  signal: AbortSignal,
): Promise<MemberConfig | HealthCause> {
  const { location, sendRequest } = context
  const memberConfig =
    found.flatMap(({ list }) => memberConfigIn(list, data) ?? [])[0] ?? (await askLeader(context, data, found, signal))
  if (!('list' in memberConfig)) return memberConfig
  const { id, list } = memberConfig
  const others = list.members.filter(each => each.id !== id)
  await Promise.all(others.map(({ address }) => sendRequest(address, { kind: 'supersede', list }, signal)))
  await location.release()
  await advance(location.storage(data.id), zxid(list.version.epoch - 1, 1))
  await location.take()
  await location.renumber(id)
  return memberConfig
}

function memberConfigIn(list: MemberConfig['list'], { incarnation }: EarlierData): MemberConfig | undefined {
  const entry = list.members.find(each => each.incarnation === incarnation)
  return entry !== undefined && bootstrapIdOf(list)?.startsWith(recoveryIdOf(incarnation))
    ? { id: entry.id, list }
    : undefined
}

/** It keeps no zxid of the ensemble that it replaces. */
function recoveryIdOf(incarnation: string): string {
  return `0x0-${incarnation.slice(0, 12)}`
}

async function askLeader(
  context: JoiningContext,
  data: EarlierData,
  found: readonly Found<MemberState>[],
  signal: AbortSignal,
): Promise<MemberConfig | HealthCause> {
  const { options, sendRequest } = context
  const [self, known] = [context.self(), found[0]!.list]
  const asked = new Set([self.address, ...found.map(({ at }) => at)])
  const voters = known.members.flatMap(({ role, address }) => (role === 'participant' ? [address] : []))
  const further = await membersAt(context, voters, signal, { mayAsk: at => !asked.has(at) })
  const members = [...found, ...further.filter(({ list }) => bootstrapIdOf(list) === bootstrapIdOf(known))]
  const used = members.find(({ copy }) => !copy?.unused)
  if (used !== undefined) throw inUse(used.at)
  const leader = members.find(({ serving, copy }) => serving && copy!.role === 'leading')
  if (leader === undefined || bootstrapIdOf(leader.list) === undefined)
    return waits('it has no leader', 'Start its voters, or stop its members and move their directories away')
  const { list: replaced, copy, at } = leader
  const entry = entryFor(replaced, { ...self, id: undefined })
  if (typeof entry === 'string') return waits('it has no id left', 'Remove one of its members')
  // The data move to the epoch before the list's. That must pass the empty ensemble, even after one more election.
  const last = later(zxid(copy!.zxid.epoch + 2, copy!.zxid.counter), zxid(data.epochs.accepted, 0))
  const wall = options.clock.wall()
  const takesClock = options.protocol.firstEpoch === 'clock'
  const epoch = epochAfter({ last, knownAt: wall }, wall, takesClock)
  const standbys = replaced.members.filter(({ address }) => address !== self.address)
  const ids = { ...replaced, lastId: entry.id }
  const list = recoveredList(ids, { recoveryId: recoveryIdOf(data.incarnation), epoch, voter: entry, standbys })
  const answer = await sendRequest(at, { kind: 'supersede', list, ifUnused: true }, signal)
  return answer.kind === 'recovered' ? { id: entry.id, list } : waits(`${at} has refused: ${whyNot(answer)}`, 'Wait')
}

function waits(why: string, next: string): HealthCause {
  return blockingCause('recovering', `restored data wait to replace an ensemble that empty peers began: ${why}`, next)
}

/** Moves the data to a zxid after every log of the empty ensemble, so that its members get a snapshot. Idempotent. */
async function advance(storage: Storage, to: Zxid): Promise<void> {
  try {
    const { image, suffix, epochs } = await storage.open()
    if (!isAfter(to, image.zxid)) return
    const replica = Replica.from(image)
    for (const proposal of suffix) applyTxn(replica, proposal)
    await storage.checkpoint(replica.captureChanges())
    await storage.saveEpochs({ ...epochs, accepted: Math.max(epochs.accepted, to.epoch) })
    const { chunks, time, digest, close } = await storage.readSnapshot()
    try {
      await installTree(storage, { zxid: to, time, digest }, chunks)
    } finally {
      await close()
    }
  } finally {
    await storage.close()
  }
}

function inUse(member: string): ZooKeeperError {
  return new ZooKeeperError(
    'ENSEMBLE_MISMATCH',
    `these restored data cannot replace the ensemble at ${member}, which has the same name and may have writes. ` +
      'Nothing was changed. To give up its data: stop its members, move their directories away, and start all with ' +
      "VIVARIUM_RECOVER=backup (recover: 'backup'). To keep them: move the data of this peer aside, and start it " +
      'with an empty directory',
  )
}
