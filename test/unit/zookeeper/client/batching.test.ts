import { expect } from 'chai'
import { firstValueFrom, skip } from 'rxjs'
import { type Client, op, Peer } from '../../../../lib/index.ts'
import { openConnection } from '../../../../lib/zookeeper/client/open-connection.ts'
import { systemDependencies } from '../../../../lib/zookeeper/client/system-dependencies.ts'
import type { WireDependencies } from '../../../../lib/zookeeper/client/wire-dependencies.ts'

describe('the socket of connect()', () => {
  let peer: Peer
  let zk: Client
  let writes = 0
  const dial: WireDependencies['dial'] = (endpoint, handlers) => {
    const { write, close } = systemDependencies(undefined).dial(endpoint, handlers)
    const counted = (bytes: Uint8Array) => {
      writes++
      write(bytes)
    }
    return { write: counted, close }
  }

  before(async () => {
    peer = await Peer.open({ id: 1, dataDir: ':memory:', clientPort: { host: '127.0.0.1', port: 0 } })
    zk = await openConnection(`127.0.0.1:${peer.clientPort!.port}`, {}, { dial })
  })
  after(() => zk.close().then(() => peer.close()))

  it('gives values that have a buffer of their own, which no later read changes', async () => {
    const values = [1, 512, 513, 8192, 900_000, 900_001].map((length, at) => new Uint8Array(length).fill(at + 1))
    for (const [at, value] of values.entries()) await zk.create(`/value-${at}`, value)
    const found = await Promise.all(values.map((_, at) => zk.get(`/value-${at}`)))
    await zk.get('/value-4')
    for (const [at, { value }] of found.entries())
      expect(Buffer.compare(new Uint8Array(value!.buffer), values[at]!)).to.equal(0)
  })

  it('sends the reads that many events cause in few writes', async () => {
    const paths = Array.from({ length: 100 }, (_, at) => `/watched-${at}`)
    const changed = paths.map(path => firstValueFrom(zk.data$(path).pipe(skip(1))))
    await Promise.all(paths.map(path => firstValueFrom(zk.data$(path))))
    writes = 0
    await zk.multi(paths.map(path => op.create(path, new Uint8Array(0))))
    await Promise.all(changed)
    expect(writes).to.be.below(20)
  })
})
