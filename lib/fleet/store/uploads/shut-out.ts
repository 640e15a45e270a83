/**
 * A report of a crash may be false, so the former leader may still confirm writes. A new ensemble therefore writes the
 * record, then shuts that leader out of the index, and only then reads the backup. No clock takes part in that.
 */
import { bootstrapIdOf } from '../../../model/members/lineage.ts'
import type { DynamicConfig } from '../../../model/members/member-list.ts'
import type { LatestBackup } from '../../../store/backup-reader.ts'
import type { StoredBackups } from '../../../store/stored-backups.ts'

/**
 * Resolves with the latest backup, which has every write that the former leaders have confirmed or will confirm.
 * Rejects with STORE_DAMAGED if the index is damaged, and with STORE_FAILED while the former leader writes it faster.
 * @param list the first of the new ensemble, which the record has
 */
export async function shutOutFormerLeader(
  backups: StoredBackups,
  list: DynamicConfig,
  signal: AbortSignal,
): Promise<LatestBackup | undefined> {
  await backups.takeOver({ zxid: list.version, bootstrapId: bootstrapIdOf(list)! }, signal)
  return backups.latest(signal)
}
