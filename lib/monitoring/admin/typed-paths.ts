/**
 * What the path of a new znode may mean, as an operator has typed it. A shared map escapes its keys, so the text may
 * stand for a znode or for a key. Only a map that is open in some instance is known to be one.
 */
import { listConsumers } from '../../client/calls/consumer-list.ts'
import type { Client } from '../../client/client.ts'
import { except } from '../../client/session/reply-error.ts'
import { keyOfName, nameOfKey } from '../../client/shared/key-names.ts'
import { isWithin, joinPath, nameOf, parentOf, validatePath } from '../../model/tree/path.ts'
import type { Meaning } from './page/answers.ts'

/**
 * At least one meaning.
 * @param name of a child of `path`, without escapes. Null if `path` is that of the new znode, and may have escapes.
 */
export async function meaningsOf(zk: Client, path: string, name: string | null): Promise<Meaning[]> {
  const literal = name === null ? path : joinPath(path, name)
  const maps = await mapsAbove(zk, literal)
  const parents = name === null ? [parentOf(path), ...(maps.length > 0 ? maps : await existingAbove(zk, path))] : [path]
  const entries = [...new Set(parents)].flatMap(map => {
    const names = literal.slice(joinPath(map, '').length).split('/')
    const key = name ?? names.map(each => keyOfName(each) ?? each).join('/')
    const entry = joinPath(map, nameOfKey(key))
    return entry === literal ? [] : { path: entry, entry: { map, key } }
  })
  const isIgnored = maps.includes(parentOf(literal)) && keyOfName(nameOf(literal)) === undefined
  return isIgnored || validatePath(literal) !== undefined ? entries : [...entries, { path: literal }]
}

async function mapsAbove(zk: Client, literal: string): Promise<string[]> {
  const list = await except(['UNIMPLEMENTED', 'NO_AUTH'], listConsumers(zk, '/'))
  const consumers = list?.instances.flatMap(each => each.consumers) ?? []
  return consumers.flatMap(({ path, isMap }) => (isMap && path !== literal && isWithin(literal, path) ? path : []))
}

/** The nearest ancestor that exists, unless it is the root. */
async function existingAbove(zk: Client, path: string): Promise<string[]> {
  for (let at = parentOf(path); at !== '/'; at = parentOf(at)) if (await except('NO_AUTH', zk.exists(at))) return [at]
  return []
}
