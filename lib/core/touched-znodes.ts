import { MEMBERS_PATH } from '../model/members/member-list.js'
import type { Txn } from '../model/messages/txn.js'
import type { TouchedZnode } from '../model/tree/touched-znode.js'
import { endsChange } from './operations/writes/list-txn.js'
import type { Replica } from './replica.js'
import { CONFIG_PATH } from './tree/digest.js'

export type Touching = { -readonly [Field in keyof TouchedZnode]: TouchedZnode[Field] }

/** The touched znodes in order, each once, even if a multi touches it repeatedly. */
export function znodesBefore(txn: Txn, replica: Replica): readonly Touching[] {
  // Fast path for the most common txn.
  if (txn.kind === 'setData') return [touching(txn.path, replica)]
  return allBefore(txn, replica)
}

function allBefore(txn: Txn, replica: Replica): readonly Touching[] {
  return pathsOf(txn, replica).map(path => touching(path, replica))
}

function touching(path: string, { tree }: Replica): Touching {
  return { path, before: tree.get(path), after: undefined, numChildren: 0 }
}

/** Adds the state after the txn. */
export function touchedZnodes(touched: readonly Touching[], { tree }: Replica): readonly TouchedZnode[] {
  for (const each of touched) {
    each.after = tree.get(each.path)
    each.numChildren = tree.childCount(each.path)
  }
  return touched
}

function pathsOf(txn: Txn, replica: Replica): readonly string[] {
  if (txn.kind === 'closeSession') return [...replica.tree.ephemerals.of(txn.session)].sort()
  if (txn.kind === 'multi') return [...new Set(txn.steps.flatMap(step => pathsOf(step, replica)))]
  if (txn.kind === 'reconfig') return endsChange(txn) ? [MEMBERS_PATH] : [MEMBERS_PATH, CONFIG_PATH]
  return 'path' in txn && txn.kind !== 'check' ? [txn.path] : []
}
