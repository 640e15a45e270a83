/** What came with the golden directory of 0.5, and the answers of its peer to the clients of that release. */
import { cp, readFile } from 'node:fs/promises'
import { connect } from 'node:net'
import { expect } from 'chai'
import { type Client, Peer, text } from '../../../lib/index.ts'
import { crc32 } from '../../../lib/model/codec/checksum.ts'
import { memory, memoryNetwork } from '../../../transports/memory/index.ts'
import { KEY, znodesIn } from '../../support/peers/backups.ts'
import { refused } from '../../support/refusal.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { contentsOf, GOLDEN_ENSEMBLE, GOLDEN_PEER, HISTORY_KEPT, pastOf } from './contents.ts'

const VERSION = '0.5-services'
const fileOf = (name: string) => new URL(`${VERSION}/${name}`, import.meta.url)

/** This znode was created, and then set once. */
const path = '/deep/water'
const CREATED = { epoch: 220798923, counter: 677 }
const SET = { epoch: 220798924, counter: 104 }
const FIRST = {
  ...{ data: btoa('counts for the quota'), acl: [{ perms: 31, scheme: 'world', id: 'anyone' }] },
  ...{ czxid: CREATED, mzxid: CREATED, ctime: 1798635730066, mtime: 1798635730066, version: 0, aversion: 0 },
}
const SECOND = { ...FIRST, data: btoa('counts for the quota still'), mzxid: SET, mtime: 1798635734045, version: 1 }
const difference = { path, before: FIRST, after: SECOND }
const change = { ...difference, zxid: SET, time: SECOND.mtime, session: '01a2c70b163903b4', author: 'alice' }

describe(`the golden directory ${VERSION}`, () => {
  let peer: Peer
  let zk: Client<string>
  before(async () => {
    const dataDir = testFolder()
    await cp(fileOf('directory'), dataDir, { recursive: true })
    peer = await Peer.open({
      ...{ id: GOLDEN_PEER, ensemble: GOLDEN_ENSEMBLE, dataDir, historyKept: HISTORY_KEPT },
      ...{ transport: memory({ network: memoryNetwork(), name: '3' }), members: { 3: 'memory://3' } },
      ...{ service: 'orders', clientPort: { host: '127.0.0.1', port: 0 } },
    })
    await peer.serving({ timeout: 10_000 })
    zk = await peer.client({ codec: text })
  })
  after(() => peer?.close())

  const read = async (name: string) => JSON.parse((await zk.get(`/zookeeper/vivarium-peer/${name}`)).value!)
  const ask = (query: readonly unknown[], offset = 0) =>
    read(`history/${offset}/${Buffer.from(JSON.stringify(query)).toString('base64url')}`)

  it('has the services of its members', () => {
    expect([1, 2, 3].map(id => peer.memberList.members[id]!.service)).to.deep.equal(['billing', undefined, 'orders'])
  })

  it('reports them to the admin page', async () => {
    const { links } = await read('inspect/member')
    expect(links.find(({ id }: { id: number }) => id === 1)).to.include({ service: 'billing' })
  })

  it('has a history with authors, of only some subtrees', async () => {
    expect(await pastOf(peer)).to.deep.equal((await contentsOf(VERSION)).past)
    // This peer keeps the whole tree. Only the key `C` tells it that the earlier one did not.
    await refused(zk.getAt('/queue', (await zk.get(path)).stat.czxid), 'HISTORY_PURGED')
  })

  it('has a plain and an encrypted backup of its tree', async () => {
    const znodes = await znodesIn(await readFile(fileOf('plain.backup')))
    expect(await znodesIn(await readFile(fileOf('encrypted.backup')), KEY)).to.deep.equal(znodes)
    const paths = (await contentsOf(VERSION)).served.nodes.map(([each]: [string]) => each)
    expect([...znodes.keys()].filter(each => each !== '/zookeeper/config')).to.deep.equal(paths)
  })

  it('gives the same answers at the path history/', async () => {
    for (const [query, result] of [
      [['at', path, CREATED], FIRST],
      [['changes', '/deep', 1, true], [change]],
      [['differences', '/deep', CREATED, null], [difference]],
      [['differences', '/deep', CREATED, SET], [difference]],
    ] as const) {
      const part = await ask(query)
      expect(JSON.parse(part.text)).to.deep.equal({ result })
      const checksum = crc32(Buffer.from(part.text))
      expect(await ask(query, 5)).to.deep.equal({ text: part.text.slice(5), checksum, hasMore: false })
    }
    const { error } = JSON.parse((await ask(['at', '/queue', CREATED])).text)
    expect(error).to.include({ code: 'HISTORY_PURGED' }).and.to.have.property('reason')
  })

  it('names its service in the answer to srvr stop', async () => {
    const socket = connect(peer.clientPort!.port, '127.0.0.1')
    socket.write('srvr stop')
    expect((await socket.toArray()).join('').split('\n')).to.include('Service: orders')
  })
})
