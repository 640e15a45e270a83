/** A restore from the history gives each znode a new `mtime`. So it leaves out what a map's `ttl` has ended. */
import { ZooKeeperError } from '../../model/errors.ts'
import { nameOf, parentOf } from '../../model/tree/path.ts'
import { zxidToBigint } from '../../model/zxid.ts'
import type { Clock } from '../../platform/clock.ts'
import type { Requests } from '../calls/requests.ts'
import type { ZnodeDifference } from '../channel/znode-history.ts'
import { except } from '../session/reply-error.ts'
import type { CallScope } from '../session/session-types.ts'
import { hasExpired, isEntry, recordedTtl, ttlPath } from './recorded-ttl.ts'

/** An expired entry that is missing, and has children to restore, returns without data. */
export async function withoutExpired(
  differences: readonly ZnodeDifference[],
  { whole, clock }: Requests,
  scope: CallScope,
): Promise<ZnodeDifference[]> {
  const parents = new Set(differences.map(({ path }) => path !== '/' && parentOf(path)))
  const former = new Map(differences.map(({ path, before }) => [path, before]))
  const ttls = new Map<string, number | undefined>()
  const read = (map: string, czxid: bigint | undefined) =>
    czxid === undefined
      ? undefined
      : except(
          ['NO_NODE', 'NO_AUTH'],
          whole.get(ttlPath(map, czxid), scope, ({ data }) => recordedTtl(data)),
        )
  // The map's znode may have been deleted since, and created again.
  const ttlOf = async (map: string): Promise<number | undefined> => {
    const present = await read(map, (await except('NO_AUTH', whole.exists(map, scope)))?.czxid)
    const before = former.get(map)
    return present ?? read(map, before && zxidToBigint(before.czxid))
  }
  const isLeftOut = async ({ path, before }: ZnodeDifference): Promise<boolean> => {
    if (before === undefined || path === '/' || !isEntry(nameOf(path), before.data)) return false
    const map = parentOf(path)
    if (!ttls.has(map)) ttls.set(map, await ttlOf(map))
    return hasExpired(before.mtime, ttls.get(map), (clock as Clock).wall())
  }
  const kept: ZnodeDifference[] = []
  for (const each of differences) {
    if (!(await isLeftOut(each))) kept.push(each)
    else if (!each.after && parents.has(each.path)) kept.push({ ...each, before: { ...each.before!, data: null } })
  }
  return kept
}

export function expiredError(path: string): ZooKeeperError {
  const remedy = 'To renew it, read it with getAt, and set it'
  return new ZooKeeperError('NO_NODE', `that value of ${path} has expired by the ttl of its map. ${remedy}`, { path })
}
