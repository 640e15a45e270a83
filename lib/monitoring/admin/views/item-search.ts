/** The search in one list of a queue: by exact key or id among all items, and by value among the first ones. */
import { internalsOf } from '../../../client/session/client-internals.ts'
import { validatePath } from '../../../model/tree/path.ts'
import { withClientTimeout } from '../../../recipes/lease/scope.ts'
import { type ItemState, readStates } from '../../../recipes/queue/item-states.ts'
import { statusAt } from '../../../recipes/queue/items/listed-items.ts'
import { hashOfKey, readKeys } from '../../../recipes/queue/queue-keys.ts'
import type { QueueLayout } from '../../../recipes/queue/queue-layout.ts'
import type { ItemSearch } from '../page/answers.ts'
import { cborText, folded, ifReadable, type TreeReads } from './tree-reads.ts'

const VALUES_SEARCHED = 1000
/** A value has up to a megabyte. */
const VALUES_AT_ONCE = 50
const WHOLE = { depth: 20, maxArrayLength: null, maxStringLength: null, breakLength: Number.POSITIVE_INFINITY }

/**
 * Those of `ids` that match, with the item of that key or id first. Without a text, all match.
 * @param text as typed, because a key may begin or end with a space
 */
export async function searchItems(
  reads: TreeReads,
  layout: QueueLayout,
  ids: readonly string[],
  text: string,
): Promise<{ readonly ids: readonly string[]; readonly search?: ItemSearch }> {
  if (text.trim() === '') return { ids }
  const named = (await ifReadable(itemsNamed(reads, layout, text))) ?? []
  const matches = new Set(named.map(({ id }) => id).filter(id => ids.includes(id)))
  const other = matches.size === 0 ? named[0] : undefined
  const [searched, part] = [ids.slice(0, VALUES_SEARCHED), folded(text.trim())]
  const hasPart = async (id: string): Promise<boolean> => {
    const { value = new Uint8Array() } = (await ifReadable(reads.zk.get(layout.entry(id)))) ?? {}
    return folded(new TextDecoder().decode(value)).includes(part) || folded(cborText(value, WHOLE) ?? '').includes(part)
  }
  for (let at = 0; at < searched.length; at += VALUES_AT_ONCE) {
    const some = searched.slice(at, at + VALUES_AT_ONCE)
    for (const [index, isMatch] of (await Promise.all(some.map(hasPart))).entries())
      if (isMatch) matches.add(some[index]!)
  }
  const elsewhere = other && (statusAt(other, reads.now) ?? 'dead')
  return { ids: [...matches], search: { searched: searched.length, of: ids.length, elsewhere } }
}

/** The items that have this key or id, in any state. */
function itemsNamed({ zk }: TreeReads, layout: QueueLayout, text: string): Promise<ItemState[]> {
  const id = text.trim()
  const isId = !id.includes('/') && validatePath(`/${id}`) === undefined
  const hashes = [...new Set([text, id])].map(key => hashOfKey('search', key))
  return withClientTimeout(internalsOf(zk), `searching ${layout.root}`, {}, async signal => {
    const [keys, byId] = await Promise.all([
      readKeys({ zk, layout }, hashes, signal),
      readStates({ zk, layout }, isId ? [id] : [], signal),
    ])
    return [...byId, ...keys.values().flatMap(({ item }) => (item ? [item] : []))].filter(({ status }) => status)
  })
}
