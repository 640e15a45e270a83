/**
 * `vivarium restore`: creates the first data directory of a new ensemble from a backup.
 * - Nothing is written before the whole backup is verified.
 * - The ensemble gets a new name, so members of the old one are refused.
 * - Ephemeral znodes are deleted, as if their sessions had ended.
 * - Its zxid is above all that the old ensemble issued after the backup, so fencing tokens stay monotonic.
 */

import { CONFIG_PATH } from '../../core/tree/digest.ts'
import type { BackupSummary } from '../../host/backup/backup-check.ts'
import { withoutEphemerals } from '../../host/backup/restored-tree.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import { EPOCHS_END, epochPassing, successorEpoch } from '../../model/fence.ts'
import { MEMBERS_PATH } from '../../model/members/member-list.ts'
import { parentOf } from '../../model/tree/path.ts'
import { isTicketPath } from '../../model/tree/ticket-paths.ts'
import { CONTAINER_SENTINEL, type Znode } from '../../model/tree/znode.ts'
import { formatZxid, ZERO, type Zxid, zxid, zxidFromBigint } from '../../model/zxid.ts'
import { type Call, refuse } from '../command.ts'
import { describe, readNamedBackup } from './backup.ts'
import type { keyFlag, restoreFlags } from './import-flags.ts'
import { checkLimits, directoryTarget, unwritable, writeNewDirectory } from './new-directory.ts'
import type { TreeCopy, Znodes } from './tree-copy.ts'

export async function restore(call: Call<typeof restoreFlags>): Promise<void> {
  const { flags, out, signal } = call
  const after = flags.after === undefined ? undefined : parseToken(flags.after)
  const target = await directoryTarget(flags['data-dir']!, flags)
  const name = JSON.stringify(target.ensemble)
  const znodes = new Map<string, Znode>()
  const backup = await readNamedBackup(call, znodes)
  if (backup.ensemble === target.ensemble)
    refuse(
      `the backup is of the ensemble ${name}. Give the new one another name, so that it refuses the old members, ` +
        'and start all its members with that name (VIVARIUM_ENSEMBLE), the others with empty directories. ' +
        'Move their former data aside',
    )
  const copy = restoredTree(znodes, restoredZxid(backup, Date.now(), after))
  znodes.clear()
  out.notes([...copy.notes, ...checkLimits(copy)])
  out.notes(await writeNewDirectory(copy, target, signal).catch(unwritable(target.dataDir)))
  const zxid = formatZxid(copy.zxid)
  out.result({ kind: 'restored', ...target, zxid, backup }, [
    `restored: ${describe(backup)}`,
    `${target.dataDir}: peer ${target.peer} begins the ensemble ${name} after ${zxid}`,
  ])
}

/** Zxids are printed in hexadecimal, fencing tokens in decimal. */
function parseToken(text: string): Zxid {
  if (/^(0x[\da-f]{1,16}|\d{1,19})$/i.test(text)) return zxidFromBigint(BigInt(text))
  return refuse(`--after ${JSON.stringify(text)} is not a zxid, like 0x20000000c or 8589934604`)
}

/** Five years. A backup taken with a clock at 1970 must not use up the epochs. */
const AGE_SECONDS_MAX = 5 * 365 * 86_400

/**
 * Skips one epoch for each second since the backup, or takes the epoch of the clock. An ensemble holds fewer elections
 * than that, and a later restore of the same backup starts above an earlier one.
 * @param now milliseconds since 1970
 * @param after a zxid or a fence that the old ensemble is known to have issued
 * @throws BAD_ARGUMENTS if no epoch is left
 */
export function restoredZxid(backup: Pick<BackupSummary, 'zxid' | 'takenAt'>, now: number, after = ZERO): Zxid {
  const seconds = Math.min(AGE_SECONDS_MAX, Math.max(0, Math.ceil((now - backup.takenAt) / 1000)))
  const epoch = Math.max(successorEpoch(zxidFromBigint(backup.zxid), now, seconds), epochPassing(after))
  if (epoch < EPOCHS_END) return zxid(epoch, 1)
  const why = `the new ensemble would begin in epoch ${epoch}; the last is ${EPOCHS_END - 1}`
  throw new ZooKeeperError('BAD_ARGUMENTS', why)
}

/**
 * The znodes of a backup that a running ensemble can take. Its members stay as they are.
 * Containers that are left empty, such as those of locks, would only be deleted again.
 */
export async function copyOfBackup(call: Call<typeof keyFlag>, bytes: AsyncIterable<Uint8Array>): Promise<TreeCopy> {
  const read = new Map<string, Znode>()
  const backup = await readNamedBackup(call, read, bytes)
  const copy = restoredTree(read, zxidFromBigint(backup.zxid))
  const kept: [string, Znode][] = []
  const parents = new Set<string>()
  for (const [path, znode] of [...copy.znodes].sort(([a], [b]) => (a < b ? 1 : -1))) {
    const isUnused = znode.owner === CONTAINER_SENTINEL && znode.cversion > 0 && !parents.has(path)
    if (isUnused || path === CONFIG_PATH || path === MEMBERS_PATH || isTicketPath(path)) continue
    kept.push([path, znode])
    if (path !== '/') parents.add(parentOf(path))
  }
  return { ...copy, znodes: new Map(kept.reverse()), notes: [`read a backup of ${describe(backup)}`, ...copy.notes] }
}

function restoredTree(znodes: Znodes, at: Zxid): TreeCopy {
  const kept = withoutEphemerals(znodes, at)
  const ephemerals = [...znodes.keys()].filter(path => !kept.has(path)).length
  const notes = ephemerals === 0 ? [] : [`ephemeral znodes that are left out: ${ephemerals}`]
  return { root: '/', znodes: kept, zxid: at, epoch: at.epoch, notes }
}
