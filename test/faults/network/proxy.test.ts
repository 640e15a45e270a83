import { once } from 'node:events'
import { connect, createServer, type Server, type Socket } from 'node:net'
import { expect } from 'chai'
import type { PeerId } from '../../../lib/model/ids.ts'
import { frameHeader } from '../../../lib/platform/transport/frame.ts'
import { encodeHello } from '../../../lib/platform/transport/handshake.ts'
import { until } from '../../support/until.ts'
import { FaultRandom } from '../fault-random.ts'
import { type ProxyNetwork, proxied } from './proxy.ts'

describe('proxy', () => {
  let network: ProxyNetwork
  let server: Server
  let dialler: Socket
  let acceptor: Socket
  const heard = { dialler: '', acceptor: '' }

  /** Member 2 connects to member 1 and sends its hello. */
  beforeEach(async () => {
    network = await proxied(2, new FaultRandom(1, 'proxy'))
    heard.dialler = heard.acceptor = ''
    server = createServer()
    await new Promise<void>(resolve => server.listen(network.listen(1).port, '127.0.0.1', resolve))
    const accepted = once(server, 'connection') as Promise<[Socket]>
    dialler = connect(Number(new URL(network.addresses[0]!).port), '127.0.0.1')
    const hello = encodeHello({
      protocolLowest: 1,
      protocolHighest: 1,
      ensemble: 'test',
      peer: 2 as PeerId,
      incarnation: '0'.repeat(32),
      membersHash: '0'.repeat(16),
      role: 'participant',
    })
    dialler.write(Buffer.concat([frameHeader(hello.length), hello]))
    ;[acceptor] = await accepted
    for (const socket of [dialler, acceptor]) socket.on('error', () => {})
    dialler.on('data', chunk => {
      heard.dialler += chunk.toString('latin1')
    })
    acceptor.on('data', chunk => {
      heard.acceptor += chunk.toString('latin1')
    })
    await until('hello', () => heard.acceptor.length === hello.length + 4, 5000)
    heard.acceptor = ''
  })

  afterEach(async () => {
    dialler.destroy()
    acceptor.destroy()
    await network.close()
    server.close()
  })

  it('passes bytes on, both ways', async () => {
    dialler.write('there')
    acceptor.write('back')
    await until('answer', () => heard.acceptor === 'there' && heard.dialler === 'back', 5000)
  })

  it('holds the bytes of a direction that is cut, and no others', async () => {
    await network.cut([[2, 1]])
    dialler.write('lost')
    acceptor.write('back')
    await until('bytes in the other direction', () => heard.dialler === 'back', 5000)
    expect(heard.acceptor).to.equal('')
  })

  it('holds the close of a connection in a direction that is cut', async () => {
    await network.cut([
      [2, 1],
      [1, 2],
    ])
    const closed = once(dialler, 'close')
    dialler.destroy()
    await closed
    acceptor.write('anybody?')
    await new Promise(resolve => setTimeout(resolve, 50))
    expect(acceptor.readableEnded || acceptor.destroyed).to.equal(false)
    await network.cut([])
    await until('end', () => acceptor.destroyed, 5000)
  })

  it('delays, and keeps the order', async () => {
    network.shaping((from, to) => (from === 2 && to === 1 ? { delayMs: 100 } : undefined))
    const began = performance.now()
    dialler.write('one ')
    dialler.write('two')
    await until('late bytes', () => heard.acceptor === 'one two', 5000)
    expect(performance.now() - began).to.be.greaterThan(95)
  })

  it('slows down', async () => {
    network.shaping(() => ({ bytesPerSecond: 10_000 }))
    const began = performance.now()
    dialler.write('x'.repeat(2000))
    await until('slow bytes', () => heard.acceptor.length === 2000, 5000)
    expect(performance.now() - began).to.be.greaterThan(100)
  })

  it('resets in the middle, when the first part has arrived', async () => {
    network.shaping((from, to) => (from === 2 && to === 1 ? { resetAfterBytes: 7 } : undefined))
    dialler.write('0123456789')
    await until('end of both', () => acceptor.destroyed && dialler.destroyed, 5000)
    expect(heard.acceptor).to.equal('0123456')
    expect(network.resets).to.equal(1)
  })
})
