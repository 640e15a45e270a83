import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { expect } from 'chai'
import { Listener } from '../../../../lib/platform/transport/listener.ts'
import {
  addressOf,
  hostAndPort,
  type ListenSettings,
  listen,
  plainAddress,
  remoteOf,
} from '../../../../lib/zookeeper/server/listening.ts'

describe('a port of a peer', () => {
  const warnings: unknown[] = []
  const ports = (host: string, found: readonly string[]): ListenSettings => ({
    name: 'clientPort',
    at: { host, port: 0 },
    warn: (_message, fields) => warnings.push(fields),
    lookup: async () => found,
  })
  afterEach(() => warnings.splice(0))

  it('accepts clients at every address of its host', async () => {
    const server = createServer(socket => socket.end(socket.localAddress!))
    const listener = new Listener(server)
    await listen(listener, ports('zoo-1', ['127.0.0.1', '127.0.0.2']))
    for (const host of ['127.0.0.1', '127.0.0.2']) {
      const [answer] = await once(connect(addressOf(listener)!.port, host), 'data')
      expect(String(answer)).to.equal(host)
    }
    expect(warnings).to.deep.equal([])
    await listener.close()
  })

  it('warns of addresses that this machine does not have, but not of ::1', async () => {
    const listener = new Listener(createServer())
    await listen(listener, ports('zoo-1', ['192.0.2.1', '127.0.0.1']))
    expect(warnings).to.deep.equal([{ host: 'zoo-1', missing: ['192.0.2.1'] }])
    await listener.close()
  })

  it('names the host that has no address', async () => {
    const lookup = () => Promise.reject(new Error('getaddrinfo ENOTFOUND zoo-1'))
    const listening = listen(new Listener(createServer()), { ...ports('zoo-1', []), lookup }).catch(String)
    expect(await listening).to.include('TRANSPORT_FAILED: clientPort zoo-1:0: getaddrinfo ENOTFOUND zoo-1')
  })

  it('accepts IPv4 clients when it listens at ::, and sees their IPv4 addresses', async () => {
    const server = createServer()
    const listener = new Listener(server)
    const arrived = once(server, 'connection') as Promise<[Socket]>
    await listen(listener, { name: 'clientPort', at: { host: '::', port: 0 }, warn: () => undefined })
    const client = connect(addressOf(listener)!.port, '127.0.0.1')
    const [socket] = await arrived
    expect(plainAddress(socket.remoteAddress)).to.equal('127.0.0.1')
    client.destroy()
    socket.destroy()
    await listener.close()
  })

  it('is formatted in the usual notation', () => {
    expect(hostAndPort({ host: '::', port: 2181 })).to.equal('[::]:2181')
    expect(hostAndPort({ host: '10.0.0.1', port: 2181 })).to.equal('10.0.0.1:2181')
  })
})

describe('where a client connects from', () => {
  for (const [remoteAddress, shown] of [
    ['127.0.0.1', '127.0.0.1:4321'],
    ['::ffff:127.0.0.1', '127.0.0.1:4321'],
    ['::1', '[0:0:0:0:0:0:0:1]:4321'],
    ['fe80::1%eth0', '[fe80:0:0:0:0:0:0:1]:4321'],
  ] as const)
    it(`${remoteAddress} is shown as by Java`, () =>
      expect(remoteOf({ remoteAddress, remotePort: 4321 })).to.equal(shown))
})
