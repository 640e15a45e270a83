/** The implementation of `vivarium holders`. It reads the locks as the admin page does. */
import type { Client } from '../../../client/client.ts'
import { formatId } from '../../../model/ids.ts'
import type { Rows } from '../../../model/messages/inspection.ts'
import type { LockView } from '../../../monitoring/admin/page/answers.ts'
import { locksView, readLocks } from '../../../monitoring/admin/views/lock-view.ts'
import type { TreeReads } from '../../../monitoring/admin/views/tree-reads.ts'
import { aligned, type Output } from '../../output.ts'
import { readsBelow } from './reads-below.ts'

const CONTENDERS_MAX = 100

/** Resolves with the exit code. */
export async function showHolders(zk: Client, path: string, out: Output): Promise<number> {
  const reads = readsBelow(zk, path)
  const folded = await locksView(reads, path, CONTENDERS_MAX)
  const { rows: locks, total, partial } = out.isJson ? await unfolded(reads, path, folded) : folded
  const rows = locks.flatMap(contendersOf)
  const cells = rows.map(({ lock, state, mode, name, process = name, since, session }) => [
    ...[lock, mode === undefined ? state : `${state} (${mode})`],
    ...[process || '-', new Date(since).toISOString(), session === undefined ? '-' : formatId(BigInt(`0x${session}`))],
  ])
  if (out.isJson) for (const { process: _, ...row } of rows) out.result(row)
  else if (rows.length > 0)
    for (const line of aligned([['LOCK', 'STATE', 'NAME', 'SINCE', 'SESSION'], ...cells])) out.line(line)
  for (const { path, holders, waiters } of locks)
    if (Math.max(holders.total, waiters.total) > CONTENDERS_MAX)
      out.warn(`${path} has more than are shown; holders: ${holders.total}, waiters: ${waiters.total}`)
  if (partial || total > locks.length) out.warn(`there may be more locks below ${path}. Name a longer path`)
  return rows.length > 0 ? 0 : 1
}

/** Scripts get a row for each lock of a bus, after the other locks. */
async function unfolded(reads: TreeReads, path: string, folded: Rows<LockView>): Promise<Rows<LockView>> {
  const own = folded.rows.filter(({ kind }) => kind !== 'Bus service')
  const all = await readLocks(reads, 'lines', path, CONTENDERS_MAX)
  return { ...all, rows: [...new Map([...own, ...all.rows].map(lock => [lock.path, lock])).values()] }
}

function contendersOf({ path: lock, kind, holders, waiters }: LockView) {
  return [
    ...holders.rows.map(each => ({ lock, state: kind === 'Bus service' ? 'serves' : 'holds', ...each })),
    ...waiters.rows.map(each => ({ lock, state: 'waits', ...each })),
  ]
}
