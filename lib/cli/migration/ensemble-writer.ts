/**
 * Checks and executes an import plan on a running ensemble, and reads every znode back.
 * - A new znode with a restrictive ACL belongs to the importing client until all data is written and verified. So it is
 *   never open, and its own ACL cannot lock the import out.
 * - A write to an existing znode is conditional on the planned version, so it never overwrites a later change.
 *   Such a conflict does not hold back the other writes, because a busy znode would then do so in every attempt.
 * - The import is not atomic. After a failure, a new plan has the remaining writes.
 */

import { type CreateStepOptions, op } from '../../client/calls/transaction.ts'
import { isTransient } from '../../client/channel/retry.ts'
import type { Client } from '../../client/client.ts'
import { except } from '../../client/session/reply-error.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import { type Acl, CREATOR_ALL_ACL, Permission } from '../../model/tree/acl.ts'
import { isWithin, joinPath } from '../../model/tree/path.ts'
import { itemZnodeAt } from '../../model/tree/queue-restores.ts'
import { CONTAINER_SENTINEL, isSentinel, ttlOf, type Znode } from '../../model/tree/znode.ts'
import { bytesOfData } from '../../model/tree/znode-data.ts'
import { type EnsemblePlan, isUntouched, type Write } from './ensemble-plan.ts'
import { type ReadingOptions, readSubtree } from './ensemble-reader.ts'
import { pipelined } from './pipelined.ts'
import { hasSystemZnodes, listed, sameData, showsAcl } from './tree-copy.ts'

/** Created and deleted in one multi, so no client can read it. */
const COUNTER_STEP = 'vivarium-import-step'
const STEPS_PER_MULTI = 100
/** Half of the usual limit of a request. */
const ITEM_BYTES_MAX = 512 * 1024

/** What a write meets when a client of the target has changed its znode since the plan. */
const CONFLICTS = ['BAD_VERSION', 'NODE_EXISTS', 'NO_NODE', 'NOT_EMPTY', 'NO_CHILDREN_FOR_EPHEMERALS'] as const

/** Ends an import that has performed all writes but those that met a conflict. */
export class Conflict extends ZooKeeperError {}

/**
 * Resolves with the paths that read back differently from the copy.
 * Rejects with the error of a write. After a conflict it performs the other writes first.
 */
export async function performPlan(zk: Client, plan: EnsemblePlan, options: ReadingOptions): Promise<string[]> {
  const isQuota = ({ path }: Write) => hasSystemZnodes(plan.copy.znodes) && isWithin(path, '/zookeeper')
  const conflicts = new Map<string, ZooKeeperError>()
  const perform = <W extends Write>(
    writes: readonly W[],
    send: (write: W) => Promise<unknown>,
    bytesOf: (write: W) => number = sizeOf,
  ) =>
    pipelined(
      writes.filter(({ path }) => !conflicts.has(path)),
      { signal: options.signal, bytesOf },
      write =>
        send(write).catch(error => {
          if (!CONFLICTS.some(code => hasCode(error, code))) throw error
          conflicts.set(write.path, error)
        }),
    )
  await perform(plan.deletes, ({ path, znode }) => zk.delete(path, { version: znode.version, ifExists: true }))
  await perform(plan.sets, ({ path, znode, version }) => zk.set(path, dataOf(znode), { version }))
  // Quotas come last, because a subtree may be at its hard limit.
  for (const inPart of [(write: Write) => !isQuota(write), isQuota]) {
    const { singles, items } = byQueueItem(plan.creates.filter(inPart))
    await perform(singles, ({ path, znode }) => zk.create(path, dataOf(znode), createOptions(znode)))
    await perform(
      items,
      ({ parts }) => zk.multi(parts.map(({ path, znode }) => op.create(path, dataOf(znode), createOptions(znode)))),
      ({ parts }) => sizeOfAll(parts),
    )
    await perform(
      plan.raises.filter(inPart).flatMap(inMultis),
      raise => unlessReaped(raise, raiseCounter(zk, raise)),
      ({ path, by }) => 2 * by * (MULTI_BYTES + Buffer.byteLength(joinPath(path, COUNTER_STEP))),
    )
  }
  const guarded = plan.creates.filter(({ znode }) => isGuarded(znode.acl)).map(write => ({ ...write, version: 0 }))
  const setAcls = [...guarded, ...plan.setAcls]
  const wrong = await readBack(zk, plan, new Set(setAcls.map(({ path }) => path)), options)
  const setAcl = async ({ path, znode: { acl }, version }: (typeof setAcls)[number]) => {
    await zk.setAcl(path, acl, { version })
    if (!(await hasAcl(zk, path, acl))) wrong.push(path)
  }
  await perform(setAcls, write => unlessReaped(write, setAcl(write)))
  const [cause] = conflicts.values()
  if (cause === undefined) return wrong
  const why =
    `other clients have changed ${listed([...conflicts.keys()])} meanwhile. All other znodes are written. ` +
    `To write those too, stop these clients, and repeat the command${plan.kept ? '' : ' with --overwrite'}`
  throw new Conflict(cause.code, why, { path: cause.path, cause })
}

function isGuarded(acl: Acl): boolean {
  return !acl.some(({ scheme, perms }) => scheme === 'world' && perms === Permission.ALL)
}

function lifetimeOf({ owner }: Znode): { readonly container?: true; readonly ttl?: number } {
  if (!isSentinel(owner)) return {}
  return owner === CONTAINER_SENTINEL ? { container: true } : { ttl: ttlOf(owner) }
}

function sizeOf({ znode }: Write): number {
  return znode.data?.length ?? 0
}

function dataOf(znode: Znode): Uint8Array | undefined {
  return bytesOfData(znode.data) ?? undefined
}

function sizeOfAll(writes: readonly Write[]): number {
  return writes.reduce((sum, write) => sum + MULTI_BYTES + write.path.length + sizeOf(write), 0)
}

function createOptions(znode: Znode): CreateStepOptions {
  return { acl: isGuarded(znode.acl) ? CREATOR_ALL_ACL : znode.acl, ...lifetimeOf(znode) }
}

/**
 * The znodes of an item of a queue come in one transaction, with that of its key. A worker would drop an entry that
 * lacks its pointer, and a put since the plan would give the key a second item.
 */
function byQueueItem(creates: readonly Write[]): { singles: Write[]; items: (Write & { parts: Write[] })[] } {
  const groups = Map.groupBy(creates, ({ path }) => {
    const item = itemZnodeAt(path)
    if (item === undefined) return path
    return item.hash === undefined ? `${item.queue}/entries/${item.id}` : `${item.queue}/keys/${item.hash}`
  })
  const items = [...groups.values()].filter(parts => parts.length > 1 && sizeOfAll(parts) <= ITEM_BYTES_MAX)
  const grouped = new Set(items.flat())
  return { singles: creates.filter(write => !grouped.has(write)), items: items.map(parts => ({ ...parts[0]!, parts })) }
}

type Raise = EnsemblePlan['raises'][number]

/** The parts are in flight together, since each write waits for the store. */
function inMultis(raise: Raise): Raise[] {
  const length = Math.ceil(raise.by / STEPS_PER_MULTI)
  return Array.from({ length }, (_, at) => ({
    ...raise,
    by: Math.min(raise.by - at * STEPS_PER_MULTI, STEPS_PER_MULTI),
  }))
}

/** No request sets a sequence counter; only creating a child increments it. */
async function raiseCounter(zk: Client, { path, by }: Raise): Promise<void> {
  const child = joinPath(path, COUNTER_STEP)
  const step = [op.create<Uint8Array>(child), op.delete(child)]
  await zk.multi(Array.from({ length: by }, () => step).flat())
}

/** The server may delete an empty container or TTL znode at any time. */
function unlessReaped({ znode }: Write, call: Promise<void>): Promise<void> {
  return call.catch(error => {
    if (!(hasCode(error, 'NO_NODE') && isSentinel(znode.owner))) throw error
  })
}

async function readBack(zk: Client, plan: EnsemblePlan, aclsToCome: ReadonlySet<string>, options: ReadingOptions) {
  const { root, znodes: wanted } = plan.copy
  const { znodes: present } = await readSubtree(zk, root, options, path => wanted.has(path))
  const raised = new Set(plan.raises.map(({ path }) => path))
  const isRight = (path: string, znode: Znode): boolean => {
    const found = present.get(path)
    if (found === undefined) return isSentinel(znode.owner)
    if (raised.has(path) && found.cversion < znode.cversion) return false
    if (plan.kept?.has(path)) return true
    return (
      isUntouched(znode) || (sameData(path, found, znode) && (aclsToCome.has(path) || showsAcl(found.acl, znode.acl)))
    )
  }
  return [...wanted].filter(([path, znode]) => !isRight(path, znode)).map(([path]) => path)
}

/** If the new ACL denies this client the read, the success of setAcl counts as verification. */
async function hasAcl(zk: Client, path: string, acl: Acl): Promise<boolean> {
  const found = await except('NO_AUTH', zk.getAcl(path))
  return found === undefined || showsAcl(found.acl, acl)
}

interface DryRun extends CreateStepOptions {
  readonly what: string
  readonly bytes?: number
}

/** An upper bound on the overhead of a multi with a check over a plain create, excluding the path. */
const MULTI_BYTES = 48

/**
 * Checks whether the target accepts each kind of znode in a plan: each ACL, a container, a TTL, the largest data.
 * Each dry run is a multi whose last step must fail, so no znode changes and no watch fires.
 * Rejects with the code of the target's refusal, such as NO_AUTH, INVALID_ACL or UNIMPLEMENTED.
 */
export async function preflightCheck(
  zk: Client,
  { creates }: EnsemblePlan,
  signal: AbortSignal | undefined,
): Promise<void> {
  // The parent of the first new znode exists.
  const dryRunPath = creates[0]?.path
  if (dryRunPath === undefined) return
  const dryRun = async ({ what, bytes = 0, ...options }: DryRun) => {
    try {
      await zk.multi([op.create(dryRunPath, new Uint8Array(bytes), options), op.check(dryRunPath, { version: 1 })])
    } catch (cause) {
      if (!(cause instanceof ZooKeeperError) || (isTransient(cause.code) && bytes === 0)) throw cause
      if (cause.index !== 1) throw new ZooKeeperError(cause.code, `the target refuses ${what}`, { cause })
    }
  }
  await dryRun({ what: `to create ${dryRunPath}` })
  await pipelined(dryRunsFor(creates), { signal }, dryRun)
  // Alone and last, because a server closes the connection after a request that is too large.
  const largest = creates.reduce((a, b) => (sizeOf(b) > sizeOf(a) ? b : a))
  const bytes = Math.max(0, sizeOf(largest) - MULTI_BYTES - Buffer.byteLength(dryRunPath))
  await dryRun({
    what: `the ${sizeOf(largest)} bytes of ${largest.path}. A request holds at most 1 MB, or a lower jute.maxbuffer`,
    bytes,
  })
}

function dryRunsFor(creates: readonly Write[]): Iterable<DryRun> {
  const dryRuns = new Map<Acl | string, DryRun>()
  for (const { path, znode } of creates) {
    const { acl } = znode
    const { container, ttl } = lifetimeOf(znode)
    if (container) dryRuns.set('container', { what: `the container ${path}`, container })
    if (ttl) dryRuns.set('ttl', { what: `the TTL znode ${path}. Set extendedTypesEnabled=true`, ttl })
    if (dryRuns.has(acl)) continue
    dryRuns.set(acl, { what: `the ACL of ${path}. Add its scheme, or leave ACLs out with --no-acl`, acl })
    const what = `to guard ${path} during the import. Log in, for example with --auth digest:import:PASSWORD`
    if (isGuarded(acl)) dryRuns.set('guard', { what, acl: CREATOR_ALL_ACL })
  }
  return dryRuns.values()
}
