/**
 * Damages a simulated disk: data at rest, and writes that were reported done.
 * - The content, which is what should be there, never changes.
 * - A function returns false if there is nothing to damage.
 * - The damage is what LevelDB makes of each fault: a run of entries missing or unreadable (store-1, store-2), a whole
 *   database missing (store-3), or a wrong value (store-4).
 */

import type { Epochs } from '../../../../lib/model/messages/log-summary.ts'
import type { Proposal } from '../../../../lib/model/messages/txn.ts'
import type { ReplicaChanges } from '../../../../lib/model/tree/replica-image.ts'
import type { SeededRandom } from '../../../../lib/testing/seeded-random.ts'
import { zxidKey } from '../zxid-key.ts'
import { type Checkpoint, type DiskContent, emptyCheckpoint } from './disk-content.ts'
import { type DiskFlaws, rotten, StoredValue } from './disk-flaws.ts'

/** Damage to data at rest. A read finds it, at the latest the next start. */
export const damageKinds = ['rotLog', 'rotTree', 'rotEpochs', 'rotMark', 'rotIdentity', 'lostName', 'oldCopy'] as const
export type DamageKind = (typeof damageKinds)[number]

/** An earlier state of a disk, kept to be restored. */
export interface Backup {
  readonly last: Proposal | undefined
  readonly epochs: Epochs
  readonly checkpoint: Checkpoint
}

export function backUp({ entries, epochs, checkpoint }: DiskContent): Backup {
  return { last: entries.at(-1), epochs, checkpoint: copied(checkpoint) }
}

export function damage(
  kind: DamageKind,
  content: DiskContent,
  flaws: DiskFlaws,
  random: SeededRandom,
  backup: Backup | undefined,
): boolean {
  const { entries, checkpoint } = content
  switch (kind) {
    case 'rotLog': {
      if (entries.length === 0) return false
      const first = random.below(entries.length)
      // The damage covers one value, a block of LevelDB's write-ahead file, or everything up to the end.
      const end = random.pick([first + 1, first + 1 + random.below(8), entries.length])
      const broken = random.withProbability(0.5)
      for (const entry of entries.slice(first, end))
        flaws.log.set(zxidKey(entry.zxid), broken ? rotten(entry) : undefined)
      return true
    }
    case 'rotTree': {
      const paths = [...checkpoint.nodes.keys()]
      if (paths.length === 0) return false
      const path = random.pick(paths)
      const znode = checkpoint.nodes.get(path)!
      flaws.tree.set(
        path,
        random.withProbability(0.3) ? undefined : new StoredValue({ ...znode, mtime: znode.mtime + 1 }, false),
      )
      return true
    }
    case 'rotEpochs':
      flaws.epochs = { found: random.withProbability(0.5) ? undefined : new StoredValue(content.epochs, false) }
      return true
    case 'rotMark':
      content.mark.spoil(random.pick(['newest', 'other'] as const))
      return true
    case 'rotIdentity':
      flaws.identity = 'broken'
      return true
    case 'lostName':
      flaws.missing.add(random.pick(['log', 'tree'] as const))
      return true
    case 'oldCopy': {
      if (backup === undefined) return false
      const which = random.pick(['log', 'tree', 'both'] as const)
      if (which !== 'tree') {
        const since = backup.last === undefined ? 0 : content.firstFrom(backup.last.zxid) + 1
        for (const entry of entries.slice(since)) flaws.log.set(zxidKey(entry.zxid), undefined)
        if (backup.epochs !== content.epochs) flaws.epochs = { found: new StoredValue(backup.epochs, true) }
      }
      if (which !== 'log') flaws.oldTree = backup.checkpoint
      return true
    }
  }
}

/** The write was reported done and synced, but never stored. */
export function loseEntries(written: readonly Proposal[], flaws: DiskFlaws): void {
  for (const { zxid } of written) flaws.log.set(zxidKey(zxid), undefined)
}

/** The entry is stored under another entry's key, and its own key is empty. */
export function misdirectEntry(
  written: Proposal,
  content: DiskContent,
  flaws: DiskFlaws,
  random: SeededRandom,
): boolean {
  const others = content.entries.filter(each => each !== written)
  if (others.length === 0) return false
  flaws.log.set(zxidKey(random.pick(others).zxid), new StoredValue(written, true))
  flaws.log.set(zxidKey(written.zxid), undefined)
  return true
}

/** Simulates a checkpoint that is not stored, or only in part. Call it before the checkpoint takes effect. */
export function loseCheckpoint(
  changes: ReplicaChanges,
  content: DiskContent,
  flaws: DiskFlaws,
  random: SeededRandom,
): void {
  if (random.withProbability(0.4) && flaws.tree.size === 0) {
    flaws.oldTree ??= copied(content.checkpoint)
    return
  }
  for (const path of changes.nodes.keys()) {
    if (random.withProbability(0.3)) continue
    const before = content.checkpoint.nodes.get(path)
    flaws.tree.set(path, before === undefined ? undefined : new StoredValue(before, true))
  }
}

/** Stores a checkpoint over a lost one. What only the lost checkpoint had changed keeps its earlier value. */
export function mixTrees(changes: ReplicaChanges, content: DiskContent, flaws: DiskFlaws): void {
  flaws.healTree(changes.nodes.keys())
  const { oldTree } = flaws
  if (oldTree === undefined) return
  flaws.oldTree = undefined
  const { nodes } = content.checkpoint
  for (const path of new Set([...nodes.keys(), ...oldTree.nodes.keys()])) {
    const old = oldTree.nodes.get(path)
    if (old === nodes.get(path) || changes.nodes.has(path)) continue
    flaws.tree.set(path, old === undefined ? undefined : new StoredValue(old, true))
  }
}

function copied(checkpoint: Checkpoint): Checkpoint {
  if (checkpoint.nodes.size === 0) return { ...emptyCheckpoint(), generation: checkpoint.generation }
  return { ...checkpoint, nodes: new Map(checkpoint.nodes), sessions: new Map(checkpoint.sessions) }
}
