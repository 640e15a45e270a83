/**
 * Logs the configuration of a recovery or a tie-break, on its only voter. No other entry is logged without a leader.
 * - The entry has an epoch of its own, above all in which the other members may have entries.
 * - Nothing is removed from the log. After a crash, the same call completes what is missing.
 */
import { NO_SESSION } from '../model/ids.ts'
import { type DynamicConfig, MEMBERS_PATH } from '../model/members/member-list.ts'
import type { Proposal } from '../model/messages/txn.ts'
import { isAfter, ZERO } from '../model/zxid.ts'
import type { Outbox } from './outbox.ts'
import type { Replica } from './replica.ts'
import { CONFIG_PATH } from './tree/digest.ts'
import type { EpochKeeper } from './zab/epochs.ts'
import type { ZabLog } from './zab/zab-log.ts'

interface RecoveryEntryDependencies {
  readonly outbox: Outbox
  readonly epochs: EpochKeeper
  readonly log: ZabLog
  readonly replica: Replica
}

export function logRecovery(list: DynamicConfig, deps: RecoveryEntryDependencies, wall: number): void {
  const { outbox, epochs, log } = deps
  if (log.installing) return
  if (list.version.epoch > epochs.accepted) epochs.accept(list.version.epoch)
  if (isAfter(list.version, log.last)) {
    const entry = entryOf(list, deps, wall)
    log.append(entry)
    outbox.append([entry])
  }
  // Restored data have no current epoch, and a voter without one is no candidate (Z29).
  if (epochs.unsynced) epochs.adopt(epochs.accepted, [])
}

function entryOf(list: DynamicConfig, { log, replica }: RecoveryEntryDependencies, wall: number): Proposal {
  const unapplied = log.unapplied()
  const changed = (path: string) => replica.tree.get(path)?.mzxid ?? ZERO
  const replaces = unapplied.findLast(({ txn }) => txn.kind === 'reconfig')?.zxid ?? changed(MEMBERS_PATH)
  const follows = log.lists.at(-1)?.version ?? changed(CONFIG_PATH)
  return {
    zxid: list.version,
    previous: log.last,
    session: NO_SESSION,
    cxid: 0,
    time: Math.max(wall, replica.time, unapplied.at(-1)?.time ?? 0),
    txn: { kind: 'reconfig', list, replaces, follows },
  }
}
