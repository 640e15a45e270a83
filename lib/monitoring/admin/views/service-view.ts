/** Services: each `Group` with its members, read as the recipe reads them. */
import type { Rows } from '../../../model/messages/inspection.js'
import { joinPath } from '../../../model/tree/path.js'
import { memberOf } from '../../../recipes/groups/group.js'
import type { InstanceView, ServiceView } from '../page/answers.js'
import { readFound } from './recipe-search.js'
import { ifReadable, namesAt, shortened, statView, type TreeReads } from './tree-reads.js'

const SERVICES_SHOWN = 50
const INSTANCES_SHOWN = 20
/** For the service whose whole path is the filter. */
const INSTANCES_SHOWN_ALONE = 500

export async function servicesView(reads: TreeReads, filter: string): Promise<Rows<ServiceView>> {
  return readFound(await reads.find('groups', filter), SERVICES_SHOWN, async path => {
    const names = await namesAt(reads, path)
    const shown = names.slice(0, path === filter ? INSTANCES_SHOWN_ALONE : INSTANCES_SHOWN)
    const read = await Promise.all(shown.map(name => instanceAt(reads, joinPath(path, name))))
    const rows = read.filter(instance => instance !== undefined)
    const total = names.length - (shown.length - rows.length)
    return rows.length === 0 ? undefined : { path, instances: { rows, total, partial: false } }
  })
}

async function instanceAt({ zk }: TreeReads, path: string): Promise<InstanceView | undefined> {
  const found = await ifReadable(zk.get(path))
  const session = found && statView(found.stat).owner
  if (found === undefined || session === undefined) return undefined
  const { name, address = '', health, data } = memberOf(path, found.value, found.stat)
  return { path, name, address: shortened(address), health, data: textOfData(data), since: found.stat.ctime, session }
}

function textOfData(data: unknown): string {
  try {
    return shortened(typeof data === 'string' ? data : (JSON.stringify(data) ?? ''))
  } catch {
    // JSON.parse takes deeper nesting than JSON.stringify does.
    return '…'
  }
}
