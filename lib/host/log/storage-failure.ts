/** Reports failures of the store to the core. It stops on `storageFailed` (D2), and continues on `historyLost`. */
import type { Input } from '../../core/input.ts'
import { messageIn, ZooKeeperError } from '../../model/errors.ts'
import { causeFields } from '../../model/health-causes.ts'
import { formatZxid } from '../../model/zxid.ts'
import type { Logger } from '../../platform/logger.ts'
import type { LostHistory, Recovered, Storage } from '../../storage/storage.ts'
import type { RecentEvents } from '../monitors/recent-events.ts'

export function storageFailed(error: unknown): Input {
  const code = error instanceof ZooKeeperError ? error.code : 'STORAGE_FAILED'
  return { kind: 'storageFailed', code, reason: messageIn(error) }
}

interface LostHistoryDependencies {
  readonly storage: Pick<Storage, 'onHistoryLost'>
  readonly logger: Logger
  readonly recentEvents?: Pick<RecentEvents, 'historyLost'>
  readonly input: (input: Input) => void
}

/**
 * Reports unreadable log entries older than the checkpoint. The tree is complete, but the disk may be failing, so it is
 * an error. The core learns that its log begins later. A learner that needs those entries gets a snapshot.
 */
export function watchHistory(
  { lostHistory }: Pick<Recovered, 'lostHistory'>,
  dependencies: LostHistoryDependencies,
): void {
  const report = ({ base, reason }: LostHistory): void => {
    dependencies.recentEvents?.historyLost(reason)
    dependencies.logger.error(
      'history before the checkpoint is damaged and was dropped; the tree is complete, but the disk may be failing',
      { reason, upTo: formatZxid(base), ...causeFields('disk-damaged') },
    )
  }
  if (lostHistory !== undefined) report(lostHistory)
  dependencies.storage.onHistoryLost?.(lost => {
    report(lost)
    dependencies.input({ kind: 'historyLost', base: lost.base })
  })
}
