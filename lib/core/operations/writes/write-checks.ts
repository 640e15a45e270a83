/** The checks that several writes share: versions, ACL growth and quotas. */
import { ANY_VERSION } from '../../../model/messages/request.ts'
import { ACL_GROWTH_MAX, aclGrowth } from '../../../model/messages/request-check.ts'
import type { Acl } from '../../../model/tree/acl.ts'
import type { PreparationLimits, PrepareContext } from '../operation.ts'

/**
 * Versions of znodes are signed 32-bit numbers. `version` counts setData, `aversion` counts setAcl.
 * After 2147483647 comes −2147483648. −1 is skipped, since it means "any" in a request (ZOOKEEPER-4743).
 */
export function nextVersion(version: number): number {
  const next = (version + 1) | 0
  return next === ANY_VERSION ? 0 : next
}

/** Negative versions other than −1 are compared literally. */
export function versionMatches(expected: number, actual: number): boolean {
  return expected === ANY_VERSION || expected === actual
}

/**
 * Limits how much an ACL grows when it is stored. An `auth` entry expands to all identities of the client, so a short
 * request could produce a large txn (R2). The steps of a multi share one budget.
 */
export function growsTooMuch(given: Acl, stored: Acl, { aclGrowthMax = ACL_GROWTH_MAX }: PreparationLimits): boolean {
  return aclGrowth(given, stored) > aclGrowthMax
}

/**
 * Checks a write against the deepest quota at or above its path. True if it fails with QUOTA_EXCEEDED.
 * - Exceeding a hard limit refuses the write if the leader's `enforceQuota` is on. Exceeding a soft limit only warns.
 * - If there is a hard limit, the soft limit is ignored.
 * - Pending writes do not count, so together they may overshoot, as in ZooKeeper.
 * ZooKeeper: ZooKeeperServer.checkQuota.
 */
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
