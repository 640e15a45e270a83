/**
 * Compares a copy with a running ensemble, and plans the writes that import it. Planning writes nothing.
 * A znode that already matches needs no write, so an interrupted import can be run again.
 */
import type { Client } from '../../client/client.ts'
import { except } from '../../client/session/reply-error.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import { isWithin, parentOf } from '../../model/tree/path.ts'
import { KEPT_IN_QUEUES, queueConflicts } from '../../model/tree/queue-restores.ts'
import type { Znode } from '../../model/tree/znode.ts'
import { sameZxid, ZERO } from '../../model/zxid.ts'
import { withOwnBusKeys } from './bus-keys.ts'
import { type ReadingOptions, readSubtree } from './ensemble-reader.ts'
import { readTtls, withoutExpired } from './expired-entries.ts'
import {
  ancestorsOf,
  EMPTY_ZNODE,
  hasSystemZnodes,
  noteOn,
  sameAcl,
  sameData,
  showsAcl,
  type TreeCopy,
  withoutSystemZnodes,
  type Znodes,
} from './tree-copy.ts'

interface PlanOptions extends ReadingOptions {
  /** Deletes the znodes below the root that the copy does not have. Ephemerals and `/zookeeper` stay. */
  readonly prune: boolean
  /** Leaves the data and ACLs of existing znodes as they are. */
  readonly onlyMissing?: boolean | undefined
  /** A sequence counter that lags by more than this is left alone. Each increment costs a create and a delete. */
  readonly counterGapMax: number
}

export interface Write {
  readonly path: string
  readonly znode: Znode
}

export interface Overwrite extends Write {
  /** The version seen during planning; for an ACL, the aversion. */
  readonly version: number
}

export interface EnsemblePlan {
  /** The part of the copy that this ensemble can accept. */
  readonly copy: TreeCopy
  /** With `onlyMissing`: the paths of the copy that the target has. */
  readonly kept?: ReadonlySet<string> | undefined
  /** Children first. Each entry has the target's znode. */
  readonly deletes: readonly Write[]
  /** Parents first. */
  readonly creates: readonly Write[]
  readonly sets: readonly Overwrite[]
  readonly setAcls: readonly Overwrite[]
  /** Sequence counters to raise, so that new sequential znodes sort after all earlier ones. */
  readonly raises: readonly (Write & { readonly by: number })[]
  readonly notes: readonly string[]
}

/** Rejects with NO_AUTH, or with NODE_EXISTS if the target has an ephemeral at a path of the copy. */
export async function planImport(zk: Client, whole: TreeCopy, options: PlanOptions): Promise<EnsemblePlan> {
  await zk.sync()
  const includes = (path: string) => options.prune || whole.znodes.has(path)
  const { znodes: present } = await readSubtree(zk, whole.root, options, includes)
  const accepted = hasSystemZnodes(present) ? whole : withoutSystemZnodes(whole)
  // A map of the target also serves a source without records.
  const live = withoutExpired({ ...withOwnBusKeys(accepted, present), ttls: await readTtls(zk, present, options) })
  const { copy, deletes } = await besidePresentItems(
    zk,
    live,
    present,
    options.prune ? surplus(live.znodes, present) : [],
  )
  const creates: Write[] = []
  const sets: Overwrite[] = []
  const setAcls: Overwrite[] = []
  for (const path of ancestorsOf(copy.root))
    if ((await zk.exists(path)) === undefined) creates.push({ path, znode: EMPTY_ZNODE })
  for (const [path, znode] of copy.znodes) {
    const old = present.get(path)
    if (old === undefined) creates.push({ path, znode })
    else if (old.owner !== undefined)
      throw new ZooKeeperError('NODE_EXISTS', `${path} is ephemeral in the target. End its session first`, { path })
    else if (!options.onlyMissing && !isUntouched(znode)) {
      if (!sameData(path, old, znode)) sets.push({ path, znode, version: old.version })
      if (!showsAcl(old.acl, znode.acl)) setAcls.push({ path, znode, version: old.aversion })
    }
  }
  const gaps = counterGaps(copy.znodes, present, creates)
  const tooWide = gaps.filter(({ by }) => by > options.counterGapMax).map(({ path, by }) => `${path} (by ${by})`)
  const warning = 'sequence numbers will repeat, since counters are behind by more than --counter-gap-max'
  return {
    copy,
    kept: options.onlyMissing ? new Set([...copy.znodes.keys()].filter(path => present.has(path))) : undefined,
    deletes,
    creates,
    sets,
    setAcls,
    raises: gaps.filter(({ by }) => by <= options.counterGapMax),
    notes: [...copy.notes, ...noteOn(warning, tooWide)],
  }
}

/** Leaves out what would give a key of a queue two items, or an item two delays. */
async function besidePresentItems(
  zk: Client,
  copy: TreeCopy,
  present: Znodes,
  deletes: readonly Write[],
): Promise<Pick<EnsemblePlan, 'copy' | 'deletes'>> {
  const creates = [...copy.znodes.keys()].filter(path => !present.has(path))
  const childrenOf = async (path: string) => (await except('NO_NODE', zk.getChildren(path))) ?? []
  const { paths, keeps } = await queueConflicts({ creates, deletes: deletes.map(({ path }) => path) }, childrenOf)
  if (paths.length === 0) return { copy, deletes }
  const znodes = new Map([...copy.znodes].filter(([path]) => !keeps(path)))
  const notes = [...copy.notes, ...paths.map(path => `${path} is ${KEPT_IN_QUEUES}`)]
  return { copy: { ...copy, znodes, notes }, deletes: deletes.filter(({ path }) => !keeps(path)) }
}

/** An unmodified system znode such as `/`. It must not overwrite the data or the ACL of the target. */
export function isUntouched({ czxid, data, acl }: Znode): boolean {
  return sameZxid(czxid, ZERO) && data?.length === 0 && sameAcl(acl, EMPTY_ZNODE.acl)
}

function counterGaps(wanted: Znodes, present: Znodes, creates: readonly Write[]): EnsemblePlan['raises'] {
  const created = new Map<string, number>()
  for (const { path } of creates) if (path !== '/') created.set(parentOf(path), (created.get(parentOf(path)) ?? 0) + 1)
  return [...wanted].flatMap(([path, znode]) => {
    const by = znode.cversion - (present.get(path)?.cversion ?? 0) - (created.get(path) ?? 0)
    return by > 0 ? { path, znode, by } : []
  })
}

function surplus(wanted: Znodes, present: Znodes): Write[] {
  const deletes: Write[] = []
  const parentsInUse = new Set<string>()
  for (const [path, znode] of [...present].reverse()) {
    const stays = wanted.has(path) || parentsInUse.has(path) || znode.owner !== undefined
    if (stays || isWithin(path, '/zookeeper')) parentsInUse.add(parentOf(path))
    else deletes.push({ path, znode })
  }
  return deletes
}
