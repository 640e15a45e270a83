/** Shared by the migration tests: peers with a client port, and a tree as plain reads of a client show it. */
import { expect } from 'chai'
import { type Client, connect, Peer, type PeerOptions } from '../../../lib/index.ts'
import { type Ended, type Surroundings, vivarium } from '../../support/command-line.ts'

export const OWNER = 'digest:owner:secret'
/** Long enough for a busy machine. */
const TIMEOUT_MS = 60_000

export function connectAsOwner(servers: string): Promise<Client> {
  const auth = [{ scheme: 'digest', credentials: 'owner:secret' }]
  return connect(servers, { auth, sessionTimeoutMs: TIMEOUT_MS, connectTimeoutMs: TIMEOUT_MS, timeout: TIMEOUT_MS })
}

export async function openPeer(options: Partial<PeerOptions> = {}) {
  const peer = await Peer.open({ id: 1, dataDir: ':memory:', clientPort: 0, ...options })
  return { peer, zk: await peer.client(), server: `127.0.0.1:${peer.clientPort!.port}` }
}
export type OpenPeer = Awaited<ReturnType<typeof openPeer>>

/** Runs a command, and requires its exit code. */
export async function exits(code: number, words: readonly string[], surroundings?: Surroundings): Promise<Ended> {
  const ended = await vivarium([...words, '--timeout', String(TIMEOUT_MS)], surroundings)
  expect(ended.code, ended.stderr).to.equal(code)
  return ended
}

/** The persistent znodes, by their paths below `root`. It uses no code of lib/cli/migration. */
export async function treeOf(zk: Client, root = '/') {
  await zk.sync()
  const tree: Record<string, { content: object; stat: object }> = {}
  const visit = async (path: string): Promise<void> => {
    const [{ value, stat }, { acl }, names] = await Promise.all([zk.get(path), zk.getAcl(path), zk.getChildren(path)])
    if (stat.ephemeralOwner !== 0n || path === '/zookeeper/config') return
    // Both numbers change when ephemerals are left out. Their sum, twice the sequence counter, does not.
    const { cversion, numChildren, dataLength: _, ...kept } = stat
    const data = path.endsWith('/zookeeper_stats') ? 'counted' : value && Buffer.from(value).toString('hex')
    tree[path.slice(root.length)] = { content: { data, acl, counter: (cversion + numChildren) / 2 }, stat: kept }
    await Promise.all(names.map(name => visit(path === '/' ? `/${name}` : `${path}/${name}`)))
  }
  await visit(root)
  return tree
}
export type Tree = Awaited<ReturnType<typeof treeOf>>

/** Data, ACLs and sequence counters: what an import into a running ensemble keeps. */
export function contentOf(tree: Tree): Record<string, object> {
  return Object.fromEntries(Object.entries(tree).map(([path, { content }]) => [path, content]))
}
