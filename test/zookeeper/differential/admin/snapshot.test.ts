/** Apache ZooKeeper starts from a peer's snapshot and must have the same tree, with every Stat equal. */
import { expect } from 'chai'
import { digestOf, Peer, text } from '../../../../lib/index.ts'
import { OpCode } from '../../../../lib/zookeeper/jute/op-codes.ts'
import { JuteReader } from '../../../../lib/zookeeper/jute/reader.ts'
import * as records from '../../../../lib/zookeeper/jute/records.ts'
import { testFolder } from '../../../support/temporary-folders.ts'
import { WireClient } from '../../../support/zookeeper/wire-client.ts'
import { absence, Reference, TICK_MS } from '../reference.ts'
import { SUPER } from '../sequence.ts'

describe('the snapshot of a peer, taken to Apache ZooKeeper', function () {
  this.timeout(60_000)
  const directory = testFolder()

  before(async function () {
    const why = absence()
    if (why !== undefined) {
      console.log(`      skipped: ${why}`)
      this.skip()
    }
  })

  for (const kind of ['LevelDB', ':memory:']) {
    it(`is the same tree there with keepZxids, from ${kind}${kind === 'LevelDB' ? '' : ' @long'}`, async () => {
      await using peer = await Peer.open({
        id: 1,
        dataDir: kind === 'LevelDB' ? directory : kind,
        tickMs: TICK_MS,
        sessionTimeoutMaxMs: 600_000,
        superDigest: digestOf(SUPER),
        clientPort: { port: 0, adminServer: { port: 0, snapshots: true } },
      })
      await peer.serving()
      // Nobody renews the session at Apache ZooKeeper, so it has to outlast the comparison.
      await using client = await peer.client({ codec: text, sessionTimeoutMs: 600_000 })
      await client.create('/plain', 'data')
      await client.set('/plain', 'ä€𝄞')
      await client.create('/plain/child-', 'x'.repeat(100_000), { sequential: true })
      await client.create('/plain/child-', undefined, { sequential: true })
      await client.delete('/plain/child-0000000000')
      await client.create('/plain-2', '')
      await client.create('/guarded', 'secret', {
        acl: [{ perms: 31, scheme: 'digest', id: digestOf('alice:secret') }],
      })
      await client.create('/guarded/too', 'secret', { acl: [{ perms: 1, scheme: 'world', id: 'anyone' }] })
      await client.create('/container', undefined, { container: true })
      await client.create('/container/ttl', 'soon', { ttl: 1_000_000 })
      await client.create('/mine', 'gone with its session', { ephemeral: true })
      await client.create('/zookeeper/quota/plain/zookeeper_limits', 'count=10,bytes=-1', { parents: true })
      await client.create('/zookeeper/quota/plain/zookeeper_stats')
      await Promise.all(Array.from({ length: 1000 }, (_, n) => client.create(`/plain/${n}`, `data of ${n}`)))

      const { host, port } = peer.adminServer!
      const snapshot = await fetch(`http://${host}:${port}/commands/snapshot?keepZxids=true`, {
        headers: { authorization: `digest ${SUPER}` },
      })
      expect(snapshot.status).to.equal(200)
      const bytes = new Uint8Array(await snapshot.arrayBuffer())
      expect(bytes.length).to.equal(Number(snapshot.headers.get('snapshot_size')))
      const name = `snapshot.${snapshot.headers.get('last_zxid')!.slice(2)}`
      const reference = await Reference.start({ snapshot: { name, bytes } })
      try {
        const [own, real] = [await treeAt(peer.clientPort!.port), await treeAt(reference.port)]
        expect(own.size).to.be.greaterThan(1005)
        expect([...real.keys()]).to.deep.equal([...own.keys()])
        for (const [path, found] of own) expect([path, real.get(path)]).to.deep.equal([path, found])
      } finally {
        await reference.stop()
      }
    })
  }
})

/** Everything that a superuser can read of each znode. */
async function treeAt(port: number): Promise<Map<string, unknown>> {
  const client = await WireClient.connect(port)
  const auth = { type: 0, scheme: 'digest', auth: Buffer.from(SUPER) }
  await client.ask(OpCode.auth, records.authPacket, auth)
  const tree = new Map<string, unknown>()
  const queue = ['/']
  for (let path = queue.shift(); path !== undefined; path = queue.shift()) {
    const [data, acl, list] = await Promise.all([
      client.ask(OpCode.getData, records.watchRequest, { path, watch: false }),
      client.ask(OpCode.getAcl, records.pathRequest, { path }),
      client.ask(OpCode.getChildren, records.watchRequest, { path, watch: false }),
    ])
    const { children } = records.childrenResponse.read(new JuteReader(list.body))
    // A starting server may change its own znodes, so they are not compared.
    if (path !== '/' && !path.startsWith('/zookeeper'))
      tree.set(path, {
        ...records.dataResponse.read(new JuteReader(data.body)),
        ...records.aclResponse.read(new JuteReader(acl.body)),
      })
    else tree.set(path, [...children].sort())
    for (const child of [...children].sort()) queue.push(`${path === '/' ? '' : path}/${child}`)
  }
  await client.close()
  return tree
}
