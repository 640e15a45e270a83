/** `connect` over real sockets: TLS and a Unix socket. */
import { join } from 'node:path'
import { expect } from 'chai'
import { type ConnectOptions, connect, Peer } from '../../../lib/index.ts'
import { makeAuthority } from '../../support/certificates.ts'
import { testFolder } from '../../support/temporary-folders.ts'

describe('the sockets of connect', () => {
  const authority = makeAuthority()
  const tls = { ca: authority.cert, ...authority.issue({ commonName: 'alice' }), servername: 'zk.test' }
  let folder: string
  let peer: Peer
  let address: string

  before(async () => {
    folder = testFolder()
    const own = { ca: authority.cert, ...authority.issue({ names: ['zk.test'] }) }
    const clientPort = { host: '127.0.0.1', port: 0, path: join(folder, 'zk.sock'), tls: own }
    peer = await Peer.open({ id: 1, dataDir: ':memory:', clientPort })
    await peer.serving()
    address = `127.0.0.1:${peer.secureClientPort!.port}`
  })
  after(async () => {
    await peer.close()
  })

  /** Why the first attempt fails. */
  async function failure(servers: string, options: ConnectOptions): Promise<string> {
    const controller = new AbortController()
    const logger = { debug: (_: string, fields: unknown) => controller.abort(fields), info() {}, warn() {}, error() {} }
    return connect(servers, { ...options, logger, signal: controller.signal }).then(
      zk => zk.close(),
      error => error.cause.why,
    )
  }

  it('prove the client by its certificate', async () => {
    const zk = await connect(address, { tls })
    expect(await zk.whoAmI()).to.deep.include({ scheme: 'x509', user: 'CN=alice' })
    await zk.close()
  })

  it('refuse a server of another name or authority', async () => {
    expect(await failure(address, { tls: { ...tls, servername: undefined } })).to.match(/does not match/)
    expect(await failure(address, { tls: { ...tls, ca: makeAuthority('other').cert } })).to.match(/certificate/)
    expect(await failure(address, { tls: true })).to.match(/certificate/)
  })

  it('suggest TLS to a client without it', async () => {
    expect(await failure(address, {})).to.match(/TLS/)
  })

  it('say what to change if TLS fails', async () => {
    const foreign = makeAuthority('other').issue({ commonName: 'alice' })
    expect(await failure(address, { tls: { ...tls, ...foreign } })).to.match(/refuse this client's certificate/)
    expect(await failure(address, { tls: true })).to.match(/give its authority as ca/)
    expect(await failure(address, { tls: { ca: tls.ca, servername: 'zk.test' } })).to.match(/give cert and key/)
    expect(await failure(address, { tls: { ...tls, servername: 'x.test' } })).to.match(/as servername/)
    await using plain = await Peer.open({ id: 1, dataDir: ':memory:', clientPort: { host: '127.0.0.1', port: 0 } })
    expect(await failure(`127.0.0.1:${plain.clientPort!.port}`, { tls })).to.match(/port may not speak TLS/)
  })

  it('reach a Unix socket, and say if there is none', async () => {
    const zk = await connect(`unix:${join(folder, 'zk.sock')}`, { chroot: '/zookeeper' })
    expect(await zk.getChildren('/')).to.include('quota')
    await zk.close()
    expect(await failure(`unix:${join(folder, 'none.sock')}`, {})).to.match(/ENOENT/)
  })

  it('refuse a server without SASL if the client has a password', async () => {
    const error = await connect(address, { tls, sasl: { username: 'a', password: 'b' } }).catch(error => error)
    expect(error.message).to.match(/^AUTH_FAILED: opening a client: 127.0.0.1:\d+: SASL: the server is not/)
  })
})
