/** TLS with a pre-shared key between transports with a secret, and the choice of that secret. */
import { createECDH } from 'node:crypto'
import { once } from 'node:events'
import type { Socket } from 'node:net'
import { connect, createServer, type TLSSocket } from 'node:tls'
import { expect } from 'chai'
import { FRAME_HEADER_BYTES, frameHeader } from '../../../../lib/platform/transport/frame.ts'
import { healthCodeOf } from '../../../../lib/platform/transport/transport-errors.ts'
import { type TcpOptions, tcp } from '../../../../transports/tcp/index.ts'
import { SecretExchange } from '../../../../transports/tcp/secret-exchange.ts'
import { type Role, SharedSecret } from '../../../../transports/tcp/shared-secret.ts'
import { makeAuthority } from '../../../support/certificates.ts'
import {
  type Forward,
  NEW,
  OLD,
  ON_NODE,
  OTHER,
  SecretBench,
  tcpWithoutPsk,
} from '../../../support/peers/secret-transports.ts'
import { until } from '../../../support/until.ts'

const make = (options: Partial<TcpOptions> = {}) => tcp({ port: 0, secret: OLD, ...options })
const onBun = (options: Partial<TcpOptions> = {}) => tcpWithoutPsk({ port: 0, secret: OLD, ...options })
const unencrypted = (options: Partial<TcpOptions> = {}) => tcpWithoutPsk({ port: 0, secret: OLD, ...options }, 0)
const framed = (frame: Uint8Array) => Buffer.concat([frameHeader(frame.length), frame])
const exchangeOf = (role: Role) =>
  new SecretExchange({ role, secrets: [new SharedSecret(Buffer.from(OLD))], methods: ON_NODE })
const nonceOn = async (socket: Socket) => (await once(socket, 'data'))[0].subarray(FRAME_HEADER_BYTES)
const lastBitFlipped = (chunk: Buffer) => Buffer.concat([chunk.subarray(0, -1), Buffer.of(chunk.at(-1)! ^ 1)])

describe('encryption with a secret', () => {
  let bench: SecretBench
  beforeEach(() => {
    bench = new SecretBench()
  })
  afterEach(() => bench.close())

  for (const [who, dialler, acceptor] of [
    ['both sides can', make, make],
    ['the dialler needs the cipher to', onBun, make],
    ['the acceptor needs the cipher to', make, onBun],
    ['both sides need the cipher to', onBun, onBun],
  ] as const) {
    it(`hides the frames if ${who} encrypt`, async () => {
      const seen: Buffer[] = []
      const { near, far } = await bench.link(dialler(), await bench.listen(acceptor()), chunk => {
        seen.push(chunk)
        return chunk
      })
      expect(Buffer.concat(seen).includes('plain text')).to.equal(false)
      expect([near.connection.encrypted, far.connection.encrypted]).to.deep.equal([true, true])
    })

    it(`takes one dial for any secret in common if ${who} encrypt`, async () => {
      const lists = [[OLD], [OLD, NEW], [NEW, OLD], [OTHER, OLD]]
      for (const secret of lists) {
        const listening = await bench.listen(acceptor({ secret }))
        for (const secret of lists) await bench.link(dialler({ secret }), listening)
      }
      expect(bench.dials).to.equal(lists.length ** 2)
    })

    it(`takes one dial to refuse other secrets if ${who} encrypt`, async () => {
      const errors = await bench.refusal(
        dialler({ secret: [OLD, NEW] }),
        await bench.listen(acceptor({ secret: OTHER })),
      )
      for (const error of errors) expect(error.message).to.match(/HANDSHAKE_REFUSED.*another shared secret/)
      expect(errors.map(error => healthCodeOf(error))).to.deep.equal(['wrong-secret', 'wrong-secret'])
      expect(bench.dials).to.equal(1)
    })
  }

  it('refuses a side that cannot encrypt, and both sides name the release to go through', async () => {
    await bench.link(onBun({ requireEncryption: true }), await bench.listen(make({ requireEncryption: true })))
    for (const error of [
      ...(await bench.refusal(make(), await bench.listen(unencrypted()))),
      ...(await bench.refusal(unencrypted(), await bench.listen(make()))),
    ]) {
      expect(error.message).to.match(/HANDSHAKE_REFUSED.*cannot encrypt: upgrade .* to release 0.14 first/)
      expect(healthCodeOf(error)).to.equal('link-refused')
    }
  })

  for (const directions of [['out'], ['back'], ['out', 'back']])
    it(`T1: is not turned off by a changed flag on the way ${directions.join(' and ')}`, async () => {
      const acceptor = await bench.listen(make())
      // The flag is the last bit of the first frame.
      const forward: Forward = (chunk, direction, index) =>
        index === 0 && directions.includes(direction) ? lastBitFlipped(chunk) : chunk
      await bench.refusal(make(), acceptor, forward)
      expect(bench.accepted.get(acceptor)![0]!.frames).to.deep.equal([])
    })

  for (const direction of ['out', 'back'] as const)
    it(`ends the connection at a record that is changed on the way ${direction}`, async () => {
      let changes = false
      const { near, far } = await bench.link(make(), await bench.listen(make()), (chunk, way) =>
        changes && way === direction ? lastBitFlipped(chunk) : chunk,
      )
      changes = true
      const [from, to] = direction === 'out' ? [near, far] : [far, near]
      from.send('changed')
      await until('closed', () => to.closings.length === 1 && from.closings.length === 1)
      expect(to.frames).to.have.length(1)
      expect(String(to.closings[0])).to.match(/TRANSPORT_FAILED.*bad record mac/)
    })

  describe('without TLS', () => {
    for (const direction of ['out', 'back'] as const) {
      it(`T1: is not turned off by cleared flags on the way ${direction}`, async () => {
        const acceptor = await bench.listen(onBun())
        await bench.refusal(onBun(), acceptor, (chunk, way, index) =>
          index === 0 && (way === direction || way === 'back')
            ? Buffer.concat([chunk.subarray(0, -1), Buffer.of(0)])
            : chunk,
        )
        expect(bench.accepted.get(acceptor)![0]!.frames).to.deep.equal([])
      })

      it(`refuses a public key that is replaced on the way ${direction}`, async () => {
        const address = await bench.proxy(await bench.listen(onBun()), (chunk, way, index) => {
          if (index === 1 && way === direction)
            chunk.set(createECDH('prime256v1').generateKeys(), FRAME_HEADER_BYTES + 6 + 32)
          return chunk
        })
        expect(String(await bench.failedDial(onBun(), address))).to.match(/another shared secret/)
      })

      for (const [what, change] of [
        ['changed', lastBitFlipped],
        ['repeated', (chunk: Buffer) => Buffer.concat([chunk, chunk])],
      ] as const)
        it(`ends the connection at a frame that is ${what} on the way ${direction}`, async () => {
          let changes = false
          const { near, far } = await bench.link(onBun(), await bench.listen(onBun()), (chunk, way) =>
            changes && way === direction ? change(chunk) : chunk,
          )
          changes = true
          const [from, to] = direction === 'out' ? [near, far] : [far, near]
          from.send(what)
          await to.hasClosed()
          expect(to.frames).to.have.length(what === 'repeated' ? 2 : 1)
          expect(String(to.closings[0])).to.match(/PROTOCOL_ERROR.*not authentic/)
        })
    }
  })

  it('takes no plain frame that comes with the nonce for an encrypted one', async () => {
    const acceptor = await bench.listen(make())
    bench.connect(acceptor).write(Buffer.concat([framed(exchangeOf('dialler').opening()!), framed(Buffer.from('hi'))]))
    const accepted = bench.accepted.get(acceptor)!
    await until('refused', () => accepted[0]?.closings.length === 1)
    expect(String(accepted[0]!.closings[0])).to.match(/PROTOCOL_ERROR.*before the connection was secured/)
  })

  it('refuses an acceptor that ignores the key and shows a certificate', async () => {
    const server = createServer(makeAuthority().issue({ names: ['localhost', 'ip:127.0.0.1'] }))
    const address = await bench.serve(async socket => {
      socket.write(framed(exchangeOf('acceptor').take(await nonceOn(socket)).reply!))
      server.emit('connection', socket)
    })
    server.on('secureConnection', socket => socket.on('error', () => undefined))
    expect(String(await bench.failedDial(make(), address))).to.match(/HANDSHAKE_REFUSED.*showed a certificate/)
  })

  it('blames no secret for an acceptor that goes away in the handshake', async () => {
    const address = await bench.serve(async socket => {
      socket.write(framed(exchangeOf('acceptor').take(await nonceOn(socket)).reply!))
      socket.once('data', () => socket.end())
    })
    expect(healthCodeOf(await bench.failedDial(make(), address))).to.equal('member-down')
  })

  it('ends a dial in the handshake when it is aborted, or when its transport closes', async () => {
    let hellos = 0
    const address = await bench.serve(async socket => {
      socket.write(framed(exchangeOf('acceptor').take(await nonceOn(socket)).reply!))
      socket.once('data', () => hellos++)
    })
    const [transport, abort] = [make(), new AbortController()]
    const dials = [transport.dial(address, abort).catch(error => error), bench.failedDial(transport, address)]
    await until('both are in the handshake', () => hellos === 2)
    abort.abort()
    await transport.close()
    expect((await Promise.all(dials)).map(({ code }) => code)).to.deep.equal(['ABORTED', 'TRANSPORT_FAILED'])
  })

  describe('with a plain TLS client', () => {
    async function handshake(keyOf: (right: Uint8Array) => Uint8Array | undefined) {
      const acceptor = await bench.listen(make())
      const [raw, exchange] = [bench.connect(acceptor), exchangeOf('dialler')]
      raw.write(framed(exchange.opening()!))
      const { secret, nonces } = exchange.take(await nonceOn(raw)).agreement!
      const psk = keyOf(secret.preSharedKey(nonces))
      const socket: TLSSocket = connect({
        socket: raw,
        ciphers: 'TLS_AES_128_GCM_SHA256',
        checkServerIdentity: () => undefined,
        ...(psk && { pskCallback: () => ({ psk, identity: 'vivarium' }) }),
      })
      return { socket: socket.on('error', () => undefined), accepted: bench.accepted.get(acceptor)! }
    }

    it('is TLS 1.3 with an ephemeral key exchange', async () => {
      const { socket } = await handshake(right => right)
      await once(socket, 'secureConnect')
      expect(socket.getProtocol()).to.equal('TLSv1.3')
      expect(socket.getEphemeralKeyInfo()).to.have.property('name').that.matches(/256/)
    })

    for (const [what, key, reason] of [
      ['another key', new Uint8Array(32), /HANDSHAKE_REFUSED.*did not prove the shared secret by TLS/],
      ['no key', undefined, /before the shared secret was proven/],
    ] as const)
      it(`refuses ${what}`, async () => {
        const { accepted } = await handshake(() => key)
        await until('refused', () => accepted[0]?.closings.length === 1)
        expect(accepted[0]!.connection.encrypted).to.equal(false)
        expect(String(accepted[0]!.closings[0])).to.match(reason)
      })
  })
})
