import { isDeepStrictEqual } from 'node:util'
import { CONFIG_PATH } from '../../../../lib/core/tree/digest.ts'

type Znodes<Znode> = ReadonlyMap<string, Znode>

/**
 * The path of the first znode that is missing or different. Each checkpoint writes the statistics of quotas again, so
 * equal znodes may be different objects. A peer rebuilds `/zookeeper/config`, which reconfiguration.ts checks.
 */
export function otherZnode<Znode>(found: Znodes<Znode>, given: Znodes<Znode>): string | undefined {
  for (const [path, znode] of given) {
    const other = found.get(path)
    if (path !== CONFIG_PATH && other !== znode && !isDeepStrictEqual(other, znode)) return path
  }
  return undefined
}
