import { ACL_GROWTH_MAX, aclGrowth } from '../../../model/messages/request-check.js'
import type { Acl } from '../../../model/tree/acl.js'
import type { PreparationLimits } from '../operation.js'

export function growsTooMuch(given: Acl, stored: Acl, { aclGrowthMax = ACL_GROWTH_MAX }: PreparationLimits): boolean {
  return aclGrowth(given, stored) > aclGrowthMax
}
