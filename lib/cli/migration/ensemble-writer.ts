/**
 * Executes an import plan on a running ensemble, and reads every znode back.
 * - A new znode with a restrictive ACL belongs to the importing client until all data is written and verified. So it is
 *   never open, and its own ACL cannot lock the import out.
 * - A write to an existing znode is conditional on the planned version, so it never overwrites a later change.
 * - The import is not atomic. After a failure, a new plan has the remaining writes.
 */

import { op } from '../../client/calls/transaction.js'
import type { Client } from '../../client/client.js'
import { hasCode } from '../../model/errors.js'
import { type Acl, CREATOR_ALL_ACL, Permission } from '../../model/tree/acl.js'
import { CONTAINER_SENTINEL, isSentinel, ttlOf } from '../../model/tree/owner.js'
import { joinPath } from '../../model/tree/path.js'
import type { Znode } from '../../model/tree/znode.js'
import { bytesOfData } from '../../model/tree/znode-data.js'
import { type EnsemblePlan, isUntouched, type Write } from './ensemble-plan.js'
import { type ReadingOptions, readSubtree } from './ensemble-reader.js'
import { pipelined } from './pipelined.js'
import { hasSystemZnodes, isWithin } from './tree-copy.js'
import { sameData, showsAcl } from './znode-comparison.js'

/** Created and deleted in one multi, so no client can read it. */
const COUNTER_STEP = 'vivarium-import-step'
const STEPS_PER_MULTI = 100

/** Resolves with the paths that read back differently from the copy. Rejects with the error of a write. */
export async function performPlan(zk: Client, plan: EnsemblePlan, options: ReadingOptions): Promise<string[]> {
  const withData = { signal: options.signal, bytesOf: sizeOf }
  const isQuota = ({ path }: Write) => hasSystemZnodes(plan.copy.znodes) && isWithin(path, '/zookeeper')
  await pipelined(plan.deletes, options, ({ path, znode }) =>
    zk.delete(path, { version: znode.version, ifExists: true }),
  )
  await pipelined(plan.sets, withData, ({ path, znode, version }) => zk.set(path, dataOf(znode), { version }))
  // Quotas come last, because a subtree may be at its hard limit.
  for (const inPart of [(write: Write) => !isQuota(write), isQuota]) {
    await pipelined(plan.creates.filter(inPart), withData, write => create(zk, write))
    await pipelined(plan.raises.filter(inPart), options, raise => unlessReaped(raise, raiseCounter(zk, raise, options)))
  }
  const guarded = plan.creates.filter(({ znode }) => isGuarded(znode.acl)).map(write => ({ ...write, version: 0 }))
  const setAcls = [...guarded, ...plan.setAcls]
  const wrong = await readBack(zk, plan, new Set(setAcls.map(({ path }) => path)), options)
  const setAcl = async ({ path, znode: { acl }, version }: (typeof setAcls)[number]) => {
    await zk.setAcl(path, acl, { version })
    if (!(await hasAcl(zk, path, acl))) wrong.push(path)
  }
  await pipelined(setAcls, options, write => unlessReaped(write, setAcl(write)))
  return wrong
}

export function isGuarded(acl: Acl): boolean {
  return !acl.some(({ scheme, perms }) => scheme === 'world' && perms === Permission.ALL)
}

export function lifetimeOf({ owner }: Znode): { readonly container?: true; readonly ttl?: number } {
  if (!isSentinel(owner)) return {}
  return owner === CONTAINER_SENTINEL ? { container: true } : { ttl: ttlOf(owner) }
}

export function sizeOf({ znode }: Write): number {
  return znode.data?.length ?? 0
}

function dataOf(znode: Znode): Uint8Array | undefined {
  return bytesOfData(znode.data) ?? undefined
}

function create(zk: Client, { path, znode }: Write): Promise<string> {
  const acl = isGuarded(znode.acl) ? CREATOR_ALL_ACL : znode.acl
  return zk.create(path, dataOf(znode), { acl, ...lifetimeOf(znode) })
}

/** No request sets a sequence counter; only creating a child increments it. */
async function raiseCounter(zk: Client, { path, by }: EnsemblePlan['raises'][number], { signal }: ReadingOptions) {
  const child = joinPath(path, COUNTER_STEP)
  const step = [op.create<Uint8Array>(child), op.delete(child)]
  for (let left = by; left > 0; left -= STEPS_PER_MULTI) {
    signal?.throwIfAborted()
    await zk.multi(Array.from({ length: Math.min(left, STEPS_PER_MULTI) }, () => step).flat())
  }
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
    return (
      isUntouched(znode) || (sameData(path, found, znode) && (aclsToCome.has(path) || showsAcl(found.acl, znode.acl)))
    )
  }
  return [...wanted].filter(([path, znode]) => !isRight(path, znode)).map(([path]) => path)
}

/** If the new ACL denies this client the read, the success of setAcl counts as verification. */
async function hasAcl(zk: Client, path: string, acl: Acl): Promise<boolean> {
  try {
    return showsAcl((await zk.getAcl(path)).acl, acl)
  } catch (error) {
    if (hasCode(error, 'NO_AUTH')) return true
    throw error
  }
}
