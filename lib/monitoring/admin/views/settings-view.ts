/** The instances that follow a path. A list that is too long keeps the rows that need attention. */
import { listWithKeys, rowsOf } from '../../../client/calls/consumer-list.ts'
import { ROWS_MAX } from '../../../model/messages/inspection.ts'
import type { Answers } from '../page/answers.ts'
import { folded, ifReadable, type TreeReads } from './tree-reads.ts'

export async function settingsView({ zk }: TreeReads, filter: string): Promise<Answers['settings']> {
  const { instances, leftOut } = await listWithKeys(zk, '/')
  // An instance without an answer may follow any path.
  const rows = rowsOf(instances, leftOut)
    .filter(({ path = filter, service, instance }) =>
      [path, service, instance].some(text => text !== undefined && folded(text).includes(folded(filter))),
    )
    .sort((a, b) => Number(a.state === 'applied') - Number(b.state === 'applied'))
  const shown = rows.slice(0, ROWS_MAX)
  const paths = [...new Set(shown.flatMap(({ path, kind }) => (kind === 'settings' && path) || []))]
  const isMissing = async (path: string) => (await zk.exists(path)) === undefined
  const missing = await Promise.all(paths.map(path => ifReadable(isMissing(path))))
  return { rows: shown, total: rows.length, partial: false, missing: paths.filter((_, index) => missing[index]) }
}
