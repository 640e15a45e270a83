import { once } from 'node:events'
import { connect, createServer, type ListenOptions, type Server, type Socket } from 'node:net'
import { expect } from 'chai'
import { hasCode } from '../../../../lib/index.ts'
import { Listener } from '../../../../lib/platform/transport/listener.ts'

/** Reserved for documentation (RFC 5737), so no machine has it. The test only binds to it and never connects. */
const ELSEWHERE = '192.0.2.1'

describe('a listener', () => {
  const opened: Server[] = []
  const make = (): { readonly server: Server; readonly listener: Listener } => {
    const server = createServer()
    opened.push(server)
    return { server, listener: new Listener(server) }
  }
  afterEach(() => {
    for (const server of opened.splice(0)) if (server.listening) server.close()
  })

  const codeOf = (listening: Promise<unknown>): Promise<string> =>
    listening.then(
      () => 'none',
      error => error.message,
    )

  it('listens at every address, under the one port that was free', async () => {
    const { server, listener } = make()
    const places = ['127.0.0.1', '127.0.0.2', '127.0.0.3'].map(host => ({ host, port: 0 }))
    expect(await listener.listen('test', places)).to.deep.equal([])
    server.on('connection', (socket: Socket) => socket.end(socket.localAddress!))
    for (const { host } of places) {
      const [answer] = await once(connect(listener.address!.port, host), 'data')
      expect(String(answer)).to.equal(host)
    }
    await listener.close()
  })

  it('uses the port at none of the addresses when it is taken at one', async () => {
    const taken = make().listener
    await taken.listen('test', [{ host: '127.0.0.2', port: 0 }])
    const { port } = taken.address!
    const places = ['127.0.0.1', '127.0.0.2'].map(host => ({ host, port }))
    expect(await codeOf(make().listener.listen('test', places))).to.match(/^PORT_IN_USE: test: .*127\.0\.0\.2/)
    const other = make().listener
    await other.listen('test', places.slice(0, 1))
    await Promise.all([taken.close(), other.close()])
  })

  it('leaves out addresses that this machine does not have, unless it has none of them', async () => {
    const { listener } = make()
    const places = [ELSEWHERE, '127.0.0.1'].map(host => ({ host, port: 0 }))
    expect(await listener.listen('test', places)).to.deep.equal([ELSEWHERE])
    expect(listener.address?.address).to.equal('127.0.0.1')
    await listener.close()
    expect(await codeOf(make().listener.listen('test', places.slice(0, 1)))).to.match(/^TRANSPORT_FAILED: test: /)
  })

  it('does not listen once it was closed', async () => {
    const { server, listener } = make()
    const listening = listener.listen('test', [{ host: '127.0.0.1', port: 0 }]).catch(error => error)
    await listener.close()
    expect([hasCode(await listening, 'TRANSPORT_FAILED'), server.listening]).to.deep.equal([true, false])
  })

  it('leaves :: to Node.js, which takes IPv4 where there is no IPv6', async () => {
    const { server, listener } = make()
    const asked: ListenOptions[] = []
    const begin = server.listen.bind(server) as (options: ListenOptions) => Server
    server.listen = ((options: ListenOptions) => {
      asked.push(options)
      return begin({ ...options, host: '127.0.0.1' })
    }) as typeof server.listen
    await listener.listen('test', [{ host: '::', port: 0 }])
    expect(asked).to.deep.equal([{ port: 0, exclusive: true }])
    await listener.close()
  })
})
