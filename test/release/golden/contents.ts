/**
 * The contents of a data directory, as JSON that can be compared and read: identity, epochs, the checkpoint, the log
 * after it, and the digest of the resulting tree.
 */
import { readFile } from 'node:fs/promises'
import { gunzipSync } from 'node:zlib'
import { type Peer, text } from '../../../lib/index.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import { stringifyWith } from '../../../lib/model/json-form.ts'
import type { Proposal } from '../../../lib/model/messages/txn.ts'
import { formatDigest } from '../../../lib/model/tree/digest.ts'
import type { Znode } from '../../../lib/model/tree/znode.ts'
import { bytesOfData } from '../../../lib/model/tree/znode-data.ts'
import { formatZxid, isZxid } from '../../../lib/model/zxid.ts'
import { LevelStorage } from '../../../lib/storage/level/level-storage.ts'

export const GOLDEN_PEER = 3
export const GOLDEN_ENSEMBLE = 'golden'
export const HISTORY_KEPT = { bytes: 1024 * 1024 }

/** Reads through the store, as a starting peer does. */
export async function storedIn(dataDir: string) {
  const storage = new LevelStorage({ dataDir, ensemble: GOLDEN_ENSEMBLE, peer: GOLDEN_PEER as PeerId })
  const { identity, epochs, image, suffix, history } = await storage.open()
  try {
    const log: Proposal[] = []
    for await (const batch of storage.readHistory(history.base)) log.push(...batch)
    return asJson({
      identity: { ensemble: identity.ensemble, peer: identity.peer, incarnation: identity.incarnation },
      epochs: { accepted: epochs.accepted, current: epochs.current },
      checkpoint: {
        zxid: image.zxid,
        time: image.time,
        digest: formatDigest(image.digest),
        nodes: [...image.nodes].map(asStored).sort(([a], [b]) => (a < b ? -1 : 1)),
        sessions: [...image.sessions].sort((a, b) => (a.session < b.session ? -1 : 1)),
      },
      suffix: suffix.map(({ zxid }) => zxid),
      history,
      log,
    })
  } finally {
    await storage.close()
  }
}

/** The history of znodes that were set often, created and deleted. Sessions and times differ between directories. */
export async function pastOf(peer: Peer) {
  await using zk = await peer.client({ codec: text })
  const paths = ['/config/n21', '/halls/one', '/deep/water']
  const pasts = await Promise.all(paths.map(async path => [path, await zk.history(path)] as const))
  return asJson(Object.fromEntries(pasts))
}

/** Reads through a serving peer, which has applied the log. Omits the configuration, which each peer writes itself. */
export function servedBy(peer: Peer) {
  const paths: string[] = []
  const ahead = ['/']
  for (let path = ahead.pop(); path !== undefined; path = ahead.pop()) {
    paths.push(path)
    for (const child of peer.view.children(path)!) ahead.push(path === '/' ? `/${child}` : `${path}/${child}`)
  }
  const own = '/zookeeper/config'
  const shared = paths.filter(path => path !== own).sort()
  const nodes = shared.map(path => {
    const { data, stat } = peer.view.get(path)!
    return [path, { data, stat }]
  })
  return asJson({ zxid: peer.view.zxid, digest: peer.view.digest, nodes })
}

/** Without the fields that exist only in memory. */
function asStored([path, node]: readonly [string, Znode]): [string, Znode] {
  const { acl, czxid, mzxid, pzxid, ctime, mtime, version, cversion, aversion, owner } = node
  const data = bytesOfData(node.data)
  return [path, { data, acl, czxid, mzxid, pzxid, ctime, mtime, version, cversion, aversion, owner }]
}

/** Bytes and 64-bit integers become hexadecimal. Undefined fields are left out, as in JSON. */
function asJson(value: object): unknown {
  const plain = (item: unknown) =>
    isZxid(item)
      ? formatZxid(item)
      : item instanceof Uint8Array
        ? { hex: Buffer.from(item).toString('hex') }
        : typeof item === 'bigint'
          ? `0x${item.toString(16)}`
          : item
  return JSON.parse(stringifyWith(value, plain))
}

/** What the golden directory of a version held when it was made. */
export async function contentsOf(version: string) {
  return JSON.parse(`${gunzipSync(await readFile(new URL(`${version}/contents.json.gz`, import.meta.url)))}`)
}
