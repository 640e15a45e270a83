/**
 * Checks a write against the deepest quota at or above its path.
 * - Exceeding a hard limit refuses the write if the leader's `enforceQuota` is on. Exceeding a soft limit only warns.
 * - If there is a hard limit, the soft limit is ignored.
 * - Pending writes do not count, so together they may overshoot, as in ZooKeeper.
 * ZooKeeper: ZooKeeperServer.checkQuota.
 */
import type { PrepareContext } from '../operation.js'

/** True if the write fails with QUOTA_EXCEEDED. */
export function exceedsQuota(path: string, znodes: number, bytes: number, context: PrepareContext): boolean {
  const { quotas, limits } = context
  const quota = quotas.deepest(path)
  const allowed = quota === undefined ? undefined : quotas.limits(quota)
  const used = quota === undefined ? undefined : quotas.statistics(quota)
  if (allowed === undefined || used === undefined) return false
  const over = (what: string, more: number, now: number, soft: number, hard: number): boolean => {
    const most = hard >= 0 ? hard : soft
    if (more === 0 || most < 0 || now + more <= most) return false
    context.report(`quota of ${quota}: ${now + more} ${what}, ${hard >= 0 ? 'hard' : 'soft'} limit ${most}`)
    return hard >= 0 && limits.enforceQuota
  }
  return (
    over('znodes', znodes, used.count, allowed.count, allowed.countHardLimit) ||
    over('bytes', bytes, used.bytes, allowed.bytes, allowed.byteHardLimit)
  )
}
