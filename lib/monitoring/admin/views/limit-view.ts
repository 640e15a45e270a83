/** Rate limiters with their busiest keys. A limiter may have millions of keys, so only some of them are read. */
import type { Rows } from '../../../model/messages/inspection.js'
import { joinPath } from '../../../model/tree/path.js'
import { countAt, spentIn, TOKENS, tokenRecord } from '../../../recipes/rate-limiter/token-record.js'
import type { LimitView } from '../page/answers.js'
import { readFound } from './recipe-search.js'
import { ifReadable, jsonOf, namesAt, shortened, type TreeReads, unless } from './tree-reads.js'

const LIMITS_SHOWN = 20
const FOLDERS_MAX = 64
/** How many keys are read and shown. There are more for the limiter whose whole path is the filter. */
const AMONG_OTHERS = { read: 100, shown: 5 }
const ALONE = { read: 3000, shown: 50 }

export async function limitsView(reads: TreeReads, filter: string): Promise<Rows<LimitView>> {
  const found = await reads.find('limits', filter)
  return readFound(found, LIMITS_SHOWN, path => limitView(reads, path, path === filter ? ALONE : AMONG_OTHERS))
}

async function limitView(reads: TreeReads, path: string, keysMax: typeof ALONE): Promise<LimitView | undefined> {
  const root = joinPath(path, TOKENS)
  const { limit, windowMs } = jsonOf((await ifReadable(reads.zk.get(root)))?.value)
  if (typeof limit !== 'number' || typeof windowMs !== 'number') return undefined
  const folders = (await namesAt(reads, root)).slice(0, FOLDERS_MAX).map(name => joinPath(root, name))
  const stats = await Promise.all(folders.map(folder => ifReadable(reads.zk.exists(folder))))
  const sizes = stats.map(stat => stat?.numChildren ?? 0)
  // The folders whose keys are needed. Keys are spread by their hashes, so these are a fair sample.
  let keys = 0
  const needed = folders.filter((_, index) => {
    keys += sizes[index]!
    return sizes[index]! > 0 && keys - sizes[index]! < keysMax.read
  })
  const pathsIn = async (folder: string) =>
    (await namesAt(reads, folder)).slice(0, keysMax.read).map(name => joinPath(folder, name))
  const paths = (await Promise.all(needed.map(pathsIn))).flat().slice(0, keysMax.read)
  const uses = (await Promise.all(paths.map(each => useAt(reads, each, limit)))).flat()
  const busiest = uses.sort((a, b) => b.used - a.used).slice(0, keysMax.shown)
  return { path, limit, windowMs, keys, keysRead: Math.min(keys, keysMax.read), busiest }
}

async function useAt({ zk, now }: TreeReads, path: string, limit: number): Promise<LimitView['busiest']> {
  const found = await unless(['NO_NODE', 'NO_AUTH', 'CODEC_ERROR'], zk.withCodec(tokenRecord).get(path))
  const used = found === undefined ? 0 : Math.min(limit, countAt(spentIn(found.value, found.stat), now))
  return used === 0 ? [] : [{ key: shortened(found?.value?.key), path, used }]
}
