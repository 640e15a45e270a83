/**
 * Limits how much longer an ACL gets when it is stored. An `auth` entry stands for all identities of the client, so a
 * short request could produce a large txn (R2).
 * multi.ts has one budget for all steps.
 */

import { ACL_GROWTH_MAX, aclGrowth } from '../../../model/messages/request-check.js'
import type { Acl } from '../../../model/tree/acl.js'
import type { PreparationLimits } from '../operation.js'

export function growsTooMuch(given: Acl, stored: Acl, { aclGrowthMax = ACL_GROWTH_MAX }: PreparationLimits): boolean {
  return aclGrowth(given, stored) > aclGrowthMax
}
