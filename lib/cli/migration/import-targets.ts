/** Writes the copy of `vivarium import` to its target. A dry run performs every check that needs no write. */

import { ZooKeeperError } from '../../model/errors.ts'
import { formatZxid } from '../../model/zxid.ts'
import { type EnsemblePlan, planImport } from './ensemble-plan.ts'
import { Conflict, performPlan, preflightCheck } from './ensemble-writer.ts'
import { DEFAULT_COUNTER_GAP_MAX, type ImportCall } from './import-flags.ts'
import type { Source } from './import-source.ts'
import { checkLimits, directoryTarget, unwritable, writeNewDirectory } from './new-directory.ts'
import { listed, type TreeCopy } from './tree-copy.ts'

const DIFFERS = 1
const SOURCE_CHANGED = 'the source has changed since it was read. Stop its clients, and import again'
const NOT_WRITTEN = 'Nothing is written without --overwrite or --missing'
const AGAIN = 'continues it, but sets no ACL of a znode that exists by now'
const ONE_MEMBER = 'import on one member only: the others start without an import, and take the data from it'

/** Resolves with the exit code. */
export async function intoEnsemble(call: ImportCall, source: Source): Promise<number> {
  const { flags, signal } = call
  const counterGapMax = flags['counter-gap-max'] ?? DEFAULT_COUNTER_GAP_MAX
  const options = { acls: !flags['no-acl'], prune: flags.prune === true, counterGapMax, signal }
  const zk = await call.connect({ onExpiry: 'renew' })
  const plan = await planImport(zk, source.copy, { ...options, onlyMissing: flags.missing })
  showPlan(call, plan)
  const differing = [...new Set([...plan.sets, ...plan.setAcls].map(({ path }) => path))]
  if (differing.length > 0 && !flags.overwrite) {
    const why = `the target has other data or ACLs at ${listed(differing)}. ${NOT_WRITTEN}`
    throw new ZooKeeperError('NODE_EXISTS', why, { path: differing[0] })
  }
  await preflightCheck(zk, plan, signal)
  if (!flags.yes) return finish(call, plan.copy, plan.kept?.size)
  const wrong = await performPlan(zk, plan, options).catch(error => {
    if (!(error instanceof Conflict))
      call.out.notes([
        `the import is incomplete. The same command ${flags.missing ? AGAIN : 'with --overwrite continues it'}`,
      ])
    throw error
  })
  if (wrong.length > 0)
    return differ(call, 'the target differs from the source after the import, perhaps by writes of its clients', wrong)
  const changed = await source.changes()
  return changed.length > 0 ? differ(call, SOURCE_CHANGED, changed) : finish(call, plan.copy, plan.kept?.size)
}

/** Resolves with the exit code. */
export async function intoDirectory(call: ImportCall, { copy, changes }: Source, dataDir: string): Promise<number> {
  const target = await directoryTarget(dataDir, call.flags)
  call.out.notes([...copy.notes, ...checkLimits(copy), ONE_MEMBER])
  const zxid = formatZxid(copy.zxid)
  const text = `${dataDir}: peer ${target.peer} begins the ensemble ${JSON.stringify(target.ensemble)} after ${zxid}`
  call.out.result({ kind: 'plan', ...target, zxid }, text)
  if (!call.flags.yes) return finish(call, copy)
  const changed = await changes()
  if (changed.length > 0) return differ(call, SOURCE_CHANGED, changed)
  call.out.notes(await writeNewDirectory(copy, target, call.signal).catch(unwritable(dataDir)))
  return finish(call, copy)
}

function showPlan(call: ImportCall, { deletes, sets, creates, raises, setAcls, notes }: EnsemblePlan): void {
  const writes = Object.entries({ delete: deletes, set: sets, create: creates, counter: raises, acl: setAcls })
  if (!call.flags.yes)
    for (const [kind, list] of writes) for (const { path } of list) call.out.result({ kind, path }, `${kind} ${path}`)
  call.out.notes(notes)
  const counts = writes.map(([kind, list]) => [kind, list.length] as const)
  const text = counts.map(([kind, count]) => `${kind} ${count}`).join(', ')
  call.out.result({ kind: 'plan', ...Object.fromEntries(counts) }, `plan: ${text}`)
}

function differ({ out }: ImportCall, message: string, paths: readonly string[]): number {
  out.diagnostic({ kind: 'difference', message, paths }, `${message}: ${listed(paths)}`)
  return DIFFERS
}

function finish({ out, flags }: ImportCall, { znodes }: TreeCopy, kept = 0): number {
  const size = znodes.size - kept
  const counted = `${size} ${size === 1 ? 'znode' : 'znodes'}`
  if (flags.yes) out.result({ kind: 'imported', znodes: size }, `imported and checked ${counted}`)
  else out.result({ kind: 'dry-run', znodes: size }, `dry run: nothing has been changed. --yes imports ${counted}`)
  return 0
}
