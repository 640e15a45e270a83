/**
 * `vivarium restore`: creates the first data directory of a new ensemble from a backup.
 * - Nothing is written before the whole backup is verified.
 * - The ensemble gets a new name, so members of the old one are refused.
 */

import type { Znode } from '../../model/tree/znode.js'
import { formatZxid, type Zxid, zxidFromBigint } from '../../model/zxid.js'
import { type Call, refuse } from '../command.js'
import type { restoreFlags } from '../commands/ops/backup.js'
import { describe, readNamedBackup } from './backup.js'
import { checkLimits, directoryTarget, unwritable } from './directory-target.js'
import { writeNewDirectory } from './new-directory.js'
import { restoredTree, restoredZxid } from './restored-tree.js'

export async function restore(call: Call<typeof restoreFlags>): Promise<void> {
  const { flags, out, signal } = call
  const after = flags.after === undefined ? undefined : parseToken(flags.after)
  const target = await directoryTarget(flags['data-dir']!, flags)
  const name = JSON.stringify(target.ensemble)
  const znodes = new Map<string, Znode>()
  const backup = await readNamedBackup(call, znodes)
  if (backup.ensemble === target.ensemble)
    refuse(`the backup is of the ensemble ${name}. Give the new one another name, so that it refuses the old members`)
  const copy = restoredTree(znodes, restoredZxid(backup, Date.now(), after))
  znodes.clear()
  for (const message of [...copy.notes, ...checkLimits(copy)]) out.remark({ kind: 'note', message }, message)
  await writeNewDirectory(copy, target, signal).catch(unwritable(target.dataDir))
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
