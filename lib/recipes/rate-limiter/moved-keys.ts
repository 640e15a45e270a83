/**
 * Migrates stored data: moves the keys of limiters whose names hold a rate, such as `default-100-per-60000ms`, into the
 * one limiter of a store for a framework. Release 0.3 made them, and up to 0.11 a store counts in them.
 * - One transaction deletes a key and adds its tokens, so processes that move at once count nothing twice.
 */
import { except } from '../../client/session/reply-error.ts'
import { hasCode } from '../../model/errors.ts'
import { joinPath } from '../../model/tree/path.ts'
import { foldersOf } from './key-sweeper.ts'
import { BLOCK, spentIn, TOKENS } from './token-record.ts'
import type { TokenStore } from './token-store.ts'

const NAME = /^\d+-per-\d+ms(-blocked-\d+ms)?$/

/** Moves the limiters below `parent` whose names begin with `prefix`, and deletes them. */
export async function moveKeys(target: TokenStore, parent: string, prefix: string): Promise<void> {
  const { zk } = target
  const childrenOf = async (path: string) =>
    (await target.retrying(() => except('NO_NODE', zk.getChildren(path)))) ?? []
  for (const name of await childrenOf(parent)) {
    const match = name.startsWith(prefix) && NAME.exec(name.slice(prefix.length))
    if (!match) continue
    const path = joinPath(parent, name)
    const root = joinPath(path, TOKENS)
    const folders = (await target.retrying(() => except('NO_NODE', foldersOf(target, root)))) ?? []
    for (const { path: folder } of folders) {
      const keys = await childrenOf(folder)
      await Promise.all(keys.map(key => moveKey(target, joinPath(folder, key), match[1] !== undefined)))
    }
    for (const empty of [...folders.map(folder => folder.path), root, path])
      await target.retrying(() => except(['NOT_EMPTY', 'NO_NODE'], zk.delete(empty)))
  }
}

/** @param isBlock the key's one token stands for a block */
async function moveKey(target: TokenStore, path: string, isBlock: boolean): Promise<void> {
  const attempt = async (): Promise<void> => {
    const source = await except('NO_NODE', target.zk.get(path))
    if (source === undefined) return
    const state = await target.read(joinPath(target.root, path.split('/').slice(-2).join('/')))
    const moved = spentIn(source.value, source.stat).map(each => (isBlock ? { ...each, tokens: BLOCK } : each))
    const spent = [...state.spent, ...moved].sort((a, b) => Number(a.zxid - b.zxid))
    await target.write(source.value?.key ?? '', { ...state, spent }, undefined, path)
  }
  for (;;) {
    try {
      return await target.retrying(attempt)
    } catch (error) {
      if (!hasCode(error, 'BAD_VERSION')) throw error
    }
  }
}
