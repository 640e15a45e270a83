/** The implementation of `vivarium queue items` and `vivarium queue remove`. */
import { existingQueue } from '../../../monitoring/admin/queue-changes.ts'
import { previewOf } from '../../../monitoring/admin/views/tree-reads.ts'
import { endsOnlyRun, notRemovedError } from '../../../recipes/queue/items/item-removal.ts'
import type { ItemsOptions, ListedItem } from '../../../recipes/queue/items/listed-items.ts'
import { hashOf } from '../../../recipes/queue/queue-layout.ts'
import { refuse } from '../../command.ts'
import { aligned } from '../../output.ts'
import { valueFields } from '../znodes/znode-value.ts'
import { confirms, declined, type QueueCall } from './queue-operations.ts'

const HEADINGS = ['ID', 'REVISION', 'STATUS', 'TIME', 'DELIVERIES', 'VALUE', 'LAST ERROR']
const CELL_LENGTH_MAX = 60
const NEXT_VALUE = '"next:" marks the value of a later put. It runs after the running item, also if you remove that'

export async function listItems(call: QueueCall, { key, status, limit = 100, after }: ItemsOptions): Promise<void> {
  const { operands, connect, signal, out } = call
  const queue = await existingQueue(await connect(), operands[1]!)
  const items = await queue.items({ key, status, limit, after, signal })
  if (out.isJson) for (const item of items) out.result({ ...item, ...valueFields(item.value) })
  else if (items.length > 0) for (const line of aligned([HEADINGS, ...items.map(cellsOf)])) out.line(line)
  if (!out.isJson && items.some(item => item.hasLaterPut)) out.notes([NEXT_VALUE])
  if (items.length === limit) out.notes([`there may be more items. Continue with --after ${items.at(-1)!.id}`])
  else if (items.length === 0) {
    const found = key === undefined ? undefined : await queue.status(key, { signal })
    out.notes([`${queue.path} has no such item${found ? `. The item of this key is ${found}` : ''}`])
  }
}

function cellsOf(item: ListedItem<Uint8Array>): string[] {
  const { id, revision, status, putAt, dueAt, takenAt, deliveries, value, hasLaterPut, lastError = '' } = item
  const [event, time] = takenAt ? ['taken', takenAt] : dueAt ? ['due', dueAt] : ['put', putAt]
  const shown = `${hasLaterPut ? 'next: ' : ''}${previewOf(value)}`
  return [id, revision, status, `${event} ${time.toJSON()}`, `${deliveries}`, cut(shown), cut(lastError)]
}

function cut(text: string): string {
  return text.length > CELL_LENGTH_MAX ? `${text.slice(0, CELL_LENGTH_MAX - 1).toWellFormed()}…` : text
}

/** Resolves with the exit code. */
export async function removeItem(
  call: QueueCall,
  flags: { readonly yes?: boolean; readonly running?: boolean },
): Promise<number> {
  const { operands, signal, out } = call
  const [, path = '', id = '', revision] = operands
  if (revision === undefined && hashOf(id) !== undefined)
    refuse(`${id} has a key. Add its REVISION, as vivarium queue items prints it, so that a later put stays`)
  const zk = await call.connect()
  const queue = await existingQueue(zk, path)
  const isRun = flags.running && revision !== undefined && (await endsOnlyRun(zk, path, { id, revision }, signal))
  const what = `the ${isRun ? 'run of the ' : ''}item ${id} of ${path}`
  if (!flags.yes && !(await confirms(call, what))) return declined(call)
  const item = revision === undefined ? { id } : { id, revision }
  if (!(await queue.remove(item, { running: flags.running, signal })))
    throw await notRemovedError(zk, path, item, signal)
  const done = isRun ? `ended ${what}. The later put of its key stays` : `deleted ${id} of ${path}`
  out.result({ path, removed: id }, done)
  return 0
}
