import { expect } from 'chai'
import { Replica } from '../../../../../lib/core/replica.ts'
import { SnapshotChunkReader, SnapshotChunkWriter } from '../../../../../lib/model/codec/snapshot-chunk.ts'
import { encodeZnode } from '../../../../../lib/model/codec/tree-codec.ts'
import { type Acl, OPEN_ACL_UNSAFE } from '../../../../../lib/model/tree/acl.ts'
import { EMPTY_DIGEST } from '../../../../../lib/model/tree/digest.ts'
import type { Znode } from '../../../../../lib/model/tree/znode.ts'
import { zxid } from '../../../../../lib/model/zxid.ts'
import { ZnodeLoader } from '../../../../../lib/storage/level/tree/tree-reader.ts'

const OWN_ACL: Acl = [{ perms: 3, scheme: 'digest', id: 'me:x' }]
const data = [null, 0, 7, 513, 512].map(length =>
  length === null ? null : Uint8Array.from({ length }, (_, at) => 200 + at),
)
const znodes = new Map(
  ['/', '/b', '/b/é', '/b/x', '/bb', '/bb/y', '/b/x/z', '/c'].map((path, n): [string, Znode] => [
    path,
    {
      data: data[n % data.length]!,
      acl: n % 2 === 0 ? OPEN_ACL_UNSAFE : OWN_ACL,
      ...{ czxid: zxid(1, n), mzxid: zxid(1, 7), pzxid: zxid(2, n), ctime: n, mtime: 1.7e12, version: n, cversion: 2 },
      aversion: 0,
      owner: undefined,
    },
  ]),
)
const header = { zxid: zxid(2, 9), time: 1.7e12, digest: EMPTY_DIGEST, sessions: [] }

function loaded(): ZnodeLoader {
  const nodes = new ZnodeLoader()
  for (const [path, znode] of znodes) {
    const bytes = Buffer.from(encodeZnode(znode))
    nodes.addSingle(path, bytes, 0)
  }
  nodes.end()
  return nodes
}

/** Two znodes a pack. */
function loadedFromPacks(): ZnodeLoader {
  const nodes = new ZnodeLoader()
  const writer = new SnapshotChunkWriter()
  for (const [n, [path, znode]] of [...znodes].entries()) {
    writer.add('node', path, encodeZnode(znode))
    if (n % 2 === 0) continue
    for (const reader = new SnapshotChunkReader(writer.end()!); reader.next();) nodes.addPacked(reader.key(), reader)
  }
  nodes.end()
  return nodes
}

function addPack(nodes: ZnodeLoader, paths: readonly string[]): void {
  const writer = new SnapshotChunkWriter()
  for (const path of paths) writer.add('node', path, encodeZnode({ ...znodes.get('/b')!, version: 99 }))
  const reader = new SnapshotChunkReader(writer.end()!)
  while (reader.next()) nodes.addPacked(reader.key(), reader)
}

describe('loaded znodes', () => {
  it('give the same replica whether they come singly or in packs, and are handed over or copied', () => {
    const replicas = [loaded(), [...loaded()], loadedFromPacks()].map(nodes => Replica.from({ ...header, nodes }))
    const made = Replica.from({ ...header, nodes: znodes })
    for (const { tree, digest } of replicas) {
      expect(digest).to.deep.equal(made.digest)
      expect(tree.bytes).to.equal(made.tree.bytes)
      for (const [path, znode] of made.tree.entries()) {
        expect(tree.get(path), path).to.deep.equal(znode)
        expect(tree.childrenOf(path), path).to.deep.equal(made.tree.childrenOf(path))
      }
    }
  })

  it('share one frozen instance of equal ACLs with the tree', () => {
    const { tree } = Replica.from({ ...header, nodes: loaded() })
    expect(tree.get('/b/x')!.acl).to.equal(tree.get('/b')!.acl).and.to.be.frozen.and.deep.equal(OWN_ACL)
    expect(tree.get('/bb')!.acl).to.equal(OPEN_ACL_UNSAFE)
  })

  it('are given away once', () => {
    const nodes = loaded()
    Replica.from({ ...header, nodes })
    expect(() => Replica.from({ ...header, nodes })).to.throw('given away once')
  })

  it('ignore the pack entries of znodes that were changed or deleted since', () => {
    const nodes = new ZnodeLoader()
    for (const [path, znode] of znodes) nodes.addSingle(path, Buffer.from(encodeZnode(znode)), 0)
    for (const path of ['/b/gone', '/b/gone/too', '/never']) nodes.addDeleted(path)
    addPack(nodes, ['/b', '/b/gone', '/b/gone/too'])
    nodes.end()
    const [{ tree, digest }, made] = [Replica.from({ ...header, nodes }), Replica.from({ ...header, nodes: znodes })]
    expect(digest).to.deep.equal(made.digest)
    expect(tree.childrenOf('/b')).to.deep.equal(made.tree.childrenOf('/b'))
  })

  it('D9: are damaged when two packs have a path, even if a single overrides it', () => {
    const nodes = new ZnodeLoader()
    nodes.addSingle('/b', Buffer.from(encodeZnode(znodes.get('/b')!)), 0)
    for (let n = 0; n < 2; n++) addPack(nodes, ['/b'])
    expect(() => nodes.end()).to.throw('occurs twice')
  })

  it('D9: are damaged when a path occurs twice', () => {
    const nodes = new ZnodeLoader()
    const bytes = Buffer.from(encodeZnode(znodes.get('/b')!))
    for (let n = 0; n < 2; n++) nodes.addSingle('/b', bytes, 0)
    expect(() => nodes.end())
      .to.throw('occurs twice')
      .with.property('code', 'DATA_CORRUPT')
  })
})
