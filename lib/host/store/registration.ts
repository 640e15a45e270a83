/**
 * Makes sure that the record has a member's process before that member opens.
 * - A directory's former process has provably ended. So a member that returns writes its new one, or another instance
 *   could restore the fleet beside it.
 * - A new member waits briefly for its leader to write it. Many that start together then cause few writes.
 */
import { ZooKeeperError } from '../../model/errors.js'
import { bootstrapIdOf } from '../../model/members/lineage.js'
import { STORE_RETRY_MS } from '../../model/timing.js'
import { backOff, jitter, pause, within } from '../../platform/waits.js'
import type { OpeningContext, Stale } from '../join/context.js'
import { entryOf } from '../join/entries.js'
import type { StoredJoinState } from '../join/messages.js'
import { waitLog } from '../join/wait-log.js'
import { type FleetStore, waitingCause } from './fleet-store.js'
import { processIn } from './record.js'

const LEADER_WRITES_MS = 1000
const PAUSE_MS_MAX = 500

/** Rejects with ENSEMBLE_MISMATCH, ABORTED, OPERATION_TIMEOUT, or an error of the store that no wait removes. */
export function register(
  { options, logger, waiting }: OpeningContext,
  store: FleetStore,
  member: Required<StoredJoinState>,
  isReturning: boolean,
): Promise<Stale | undefined> {
  const { clock, random } = options
  const { timeoutMs, signal: outer } = options.join!
  const writesAt = clock.now() + (isReturning ? 0 : LEADER_WRITES_MS)
  const log = waitLog(clock, logger, 'waiting for the store')
  return within(clock, timeoutMs, outer, async signal => {
    for (let attempt = 0; !signal.aborted; attempt++) {
      try {
        const outcome = await tryRegister(store, member, clock.now() >= writesAt, signal)
        // A new member has found a fleet that runs, whose leader reports the conflict.
        if (outcome === 'foreign' && isReturning) throw foreign()
        if (outcome === 'foreign') return undefined
        if (outcome !== 'again') return outcome
      } catch (error) {
        const cause = waitingCause(error)
        log(cause)
        waiting?.(cause)
      }
      const ms = backOff(attempt, STORE_RETRY_MS, PAUSE_MS_MAX)
      await pause(clock, Math.ceil(ms / 2 + jitter(ms / 2, random)), signal)
    }
    if (outer?.aborted)
      throw new ZooKeeperError('ABORTED', 'aborted while waiting for the store', { cause: outer.reason })
    throw new ZooKeeperError('OPERATION_TIMEOUT', `the store has not answered within ${timeoutMs} ms`)
  })
}

async function tryRegister(
  store: FleetStore,
  { incarnation, memberConfig: { id, list } }: Required<StoredJoinState>,
  writes: boolean,
  signal: AbortSignal,
): Promise<Stale | 'foreign' | 'again' | undefined> {
  const found = await store.read(signal)
  const { record } = found
  // An initial voter that has never served belongs to no ensemble yet.
  if (bootstrapIdOf(list) === undefined) return undefined
  const relation = await store.relationTo(found, list, signal)
  if (relation === 'foreign') return relation
  if (record === undefined) return relation === 'successor' ? 'superseded' : undefined
  const hasEnded = relation === 'own' && record.end !== undefined && record.end.by !== incarnation
  const isLeftOut = relation === 'successor' && (record.end ?? !entryOf(record.list, { id, incarnation }))
  if (hasEnded || isLeftOut) return list.version.epoch < (record.lossEpoch ?? 0) ? 'superseded' : 'displaced'
  if (!writes) return processIn(record, incarnation) === store.process ? undefined : 'again'
  const others = record.processes.filter(each => each.incarnation !== incarnation)
  const processes = [...others, { incarnation, process: store.process! }]
  return (await store.write(found, { ...record, processes, end: undefined }, signal)) ? undefined : 'again'
}

function foreign(): ZooKeeperError {
  return new ZooKeeperError(
    'ENSEMBLE_MISMATCH',
    'the data directory and the store belong to different fleets. Name the store of this directory, or start with an ' +
      'empty directory to join the fleet of the store',
  )
}
