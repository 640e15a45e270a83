/**
 * Cleans up after limiters that no process runs, as after a release with another path. Their own sweeps have stopped.
 * - A client looks beside its running limiters, and below each limiter that it finds there.
 * - It deletes only expired keys, so a wrong guess about a limiter's use does no harm.
 * - A folder that is created again repeats its versions. So it goes only when it has been empty for longer than a write
 *   can be in flight.
 */
import { op } from '../../client/calls/transaction.ts'
import { type ClientInternals, chrootOf } from '../../client/session/client-internals.ts'
import { text } from '../../client/values/codec.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import { EMPTY_LIMITER_MS } from '../../model/timing.ts'
import { joinPath, parentOf } from '../../model/tree/path.ts'
import { sleep } from '../lease/scope.ts'
import { foldersOf, intervalMsOf, sweep } from './key-sweeper.ts'
import { TOKENS } from './token-record.ts'
import { type TokenStore, WRITERS } from './token-store.ts'

const FIRST_MS = 60_000
const INTERVAL_MS = 600_000
/** A parent with more children is the application's, and costs too much to search. */
const SIBLINGS_MAX = 10_000
const ROOT_DATA = /^\{"limit":\d+,"windowMs":(\d+)\}$/

/** The parents that each client searches, and the paths that it may not read. Each refusal is audited. */
const clients = new WeakMap<ClientInternals, { readonly parents: Set<string>; readonly refused: Set<string> }>()

/** Searches the parent of a limiter from time to time, until it has no limiter or the session ends. */
export async function sweepAbandoned(store: TokenStore, ownsParent: boolean): Promise<void> {
  const { internals, zk, path } = store
  const parent = path === '/' ? path : parentOf(path)
  const { parents, refused } = clients.get(internals) ?? { parents: new Set(), refused: new Set() }
  const id = `${chrootOf(zk)}${parent}`
  if (parents.has(id)) return
  clients.set(internals, { parents: parents.add(id), refused })
  const { session } = internals
  for (let ms = FIRST_MS, hasLimiters = true; hasLimiters; ms = INTERVAL_MS) {
    await sleep(internals, ms)
    if (session === undefined || session !== internals.session) break
    hasLimiters = await attempt(store, parent, () => search(store, parent, ownsParent))
  }
  parents.delete(id)
}

/** Resolves with whether there are limiters. */
async function search(store: TokenStore, parent: string, isOwn: boolean): Promise<boolean> {
  if (!isOwn && ((await store.zk.exists(parent))?.numChildren ?? 0) > SIBLINGS_MAX) return false
  let hasLimiters = false
  for (const name of await store.zk.getChildren(parent)) {
    const path = joinPath(parent, name)
    if (name === TOKENS || name === WRITERS) continue
    if (await attempt(store, joinPath(path, TOKENS), () => visit(store, path))) hasLimiters = true
  }
  return hasLimiters
}

/** Resolves with whether the path is a limiter's. */
async function visit(store: TokenStore, path: string): Promise<boolean> {
  const root = joinPath(path, TOKENS)
  const { stat, value: data = '' } = await store.zk.withCodec(text).get(root)
  const windowMs = ROOT_DATA.exec(data)?.[1]
  if (windowMs === undefined) return false
  await search(store, path, true)
  const now = store.time.now()
  if (now - stat.mtime < 2 * intervalMsOf(Number(windowMs))) return true
  const folders = await foldersOf(store, root)
  const used = folders.filter(folder => folder.stat.numChildren > 0)
  const znodes = [...folders, { path: root, stat }]
  if (used.length > 0) await sweep(store, { path: root, stat }, data, used)
  else if (znodes.every(each => now - each.stat.mtime >= EMPTY_LIMITER_MS))
    await store.zk.multi(znodes.map(each => op.delete(each.path, { version: each.stat.version })))
  return true
}

/** After a failure, resolves with whether another attempt may succeed. Other applications' znodes cause no warning. */
async function attempt({ zk, internals }: TokenStore, path: string, work: () => Promise<boolean>): Promise<boolean> {
  const { refused } = clients.get(internals)!
  const id = `${chrootOf(zk)}${path}`
  try {
    return !refused.has(id) && (await work())
  } catch (error) {
    if (hasCode(error, 'NO_AUTH') && refused.size < SIBLINGS_MAX) refused.add(id)
    return error instanceof ZooKeeperError && !['NO_NODE', 'NO_AUTH', 'CODEC_ERROR'].includes(error.code)
  }
}
