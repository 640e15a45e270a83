/**
 * Warns that a holder in Python may compute fences that do not fit ours. In a high epoch a fence is not the czxid.
 * Curator names its znodes as we do, so its contenders cannot be recognised.
 */
import { type ClientInternals, internalsOf } from '../../client/session/client-internals.ts'
import { HIGH_EPOCH_MIN } from '../../model/fence.ts'
import { zxidFromBigint } from '../../model/zxid.ts'
import type { AnyClient } from './znodes.ts'

/** kazoo begins a name with a UUID without hyphens, whatever the label. */
const OF_KAZOO = /^[0-9a-f]{32}[-_]/

const checked = new WeakSet<ClientInternals>()

/**
 * Warns at most once for each client. Never rejects.
 * @param names the children of `path`
 */
export async function warnOfForeignFences(zk: AnyClient, path: string, names: readonly string[]): Promise<void> {
  const internals = internalsOf(zk)
  if (checked.has(internals) || !names.some(name => OF_KAZOO.test(name))) return
  checked.add(internals)
  // After a failure, the next list tries again.
  const stat = await zk.exists(path).catch(() => undefined)
  if (stat === undefined) checked.delete(internals)
  else if (zxidFromBigint(stat.pzxid).epoch >= HIGH_EPOCH_MIN)
    internals.warn(
      `${path} has a contender of kazoo. If that program uses its czxid as a fence, the fences of this one are lower, ` +
        'and a database refuses them. Convert the czxid as in docs/guide/other-libraries.md#fences-in-java-and-python',
      { path },
    )
}
