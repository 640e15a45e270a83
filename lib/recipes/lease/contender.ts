/**
 * A contender's znode: ephemeral and sequential, with a unique prefix.
 * If the answer to the create is lost, the prefix identifies the znode. So it is never created twice or left behind.
 */
import { type HeldSession, internalsOf } from '../../client/session/client-internals.js'
import { text } from '../../client/values/codec.js'
import type { Stat } from '../../client/values/stat.js'
import { hasCode, ZooKeeperError } from '../../model/errors.js'
import type { Acl } from '../../model/tree/acl.js'
import { joinPath, nameOf } from '../../model/tree/path.js'
import { ConcurrencyLimit, callsAtOnce } from './concurrency-limit.js'
import { PerPath } from './per-path.js'
import { aclFor } from './protection.js'
import { answered, Retry, untilEnd } from './scope.js'
import { type AnyClient, inContainers, settledPaths, uuid } from './znodes.js'

export interface OwnContender {
  /** The name of the znode below its parent. */
  readonly name: string
  readonly path: string
  readonly stat: Stat
  readonly session: HeldSession
  /** Deletes the znode. Resolves when it is gone, at the latest when its session has ended. */
  readonly leave: () => Promise<void>
}

/** A burst of contenders must not delay the other requests of their client, or its pings. */
const JOINS_AT_ONCE = 100
const joins = new PerPath<ConcurrencyLimit>()

/**
 * Creates a contender's znode in `parent`, which becomes a container if it is missing. `label` precedes the number.
 * If the session ends meanwhile, it retries with the next one. Rejects when the client has ended, or with the reason of
 * `signal`, and then leaves no znode behind.
 *
 * @param option the recipe's option `acl`
 */
export function createContender(
  zk: AnyClient,
  parent: string,
  label: string,
  data: string,
  signal: AbortSignal,
  option?: Acl,
): Promise<OwnContender> {
  return joins.use(
    { zk, owner: internalsOf(zk), path: parent },
    () => new ConcurrencyLimit(callsAtOnce(internalsOf(zk), JOINS_AT_ONCE)),
    limit => limit.run(signal, () => join(zk, parent, label, data, signal, option)),
  )
}

async function join(
  zk: AnyClient,
  parent: string,
  label: string,
  data: string,
  signal: AbortSignal,
  option: Acl | undefined,
): Promise<OwnContender> {
  const internals = internalsOf(zk)
  const retry = new Retry(internals, signal)
  for (;;) {
    const session = await internals.nextSession({ signal })
    const prefix = `_c_${uuid(internals.random)}${label}`
    let path: string | undefined
    const leave = (): Promise<void> =>
      untilEnd(session, async over => {
        const paths = path === undefined ? await settledPaths(zk, parent, prefix, over) : [path]
        for (const own of paths) await answered(internals, over, () => zk.delete(own, { ifExists: true, signal: over }))
      })
    try {
      path = await create(zk, parent, prefix, data, signal, await aclFor(zk, parent, signal, option))
      const created = path
      const stat = await answered(internals, signal, () => zk.exists(created, { signal }))
      if (stat?.ephemeralOwner === session.id) return { name: nameOf(created), path: created, stat, session, leave }
      // The session ended meanwhile. Delete the znode if the next session created it.
      if (stat !== undefined) await answered(internals, signal, () => zk.delete(created, { ifExists: true, signal }))
      await retry.after(new ZooKeeperError('NO_NODE', `${created}: was deleted at once`))
    } catch (error) {
      leave().catch(() => undefined)
      // The reason has the outcome `not-applied`, because nothing stays.
      signal.throwIfAborted()
      if (!hasCode(error, 'SESSION_EXPIRED')) throw error
    }
  }
}

/** Creates the znode, or finds the one that an unanswered attempt created. */
async function create(
  zk: AnyClient,
  parent: string,
  prefix: string,
  data: string,
  signal: AbortSignal,
  acl: Acl,
): Promise<string> {
  const path = joinPath(parent, prefix)
  const attempt = () => zk.withCodec(text).create(path, data, { ephemeral: true, sequential: true, acl, signal })
  return answered(internalsOf(zk), signal, async () => {
    try {
      return await inContainers(zk, path, signal, attempt, acl)
    } catch (error) {
      if (!(error instanceof ZooKeeperError) || error.outcome !== 'unknown') throw error
      const found = (await settledPaths(zk, parent, prefix, signal))[0]
      if (found === undefined) throw error
      return found
    }
  })
}
