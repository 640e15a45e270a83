/** The health code of a dial or a connection whose other side is no member: a proxy without one, or another program. */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { expect } from 'chai'
import type { Transport } from '../../../../lib/index.ts'
import { healthCodeOf } from '../../../../lib/platform/transport/transport-errors.ts'
import { tcp } from '../../../../transports/tcp/index.ts'
import { handshakeHealthCode } from '../../../../transports/tcp/tls-verdict.ts'
import { makeAuthority } from '../../../support/certificates.ts'

const authority = makeAuthority()
const protections = {
  nothing: {},
  'a secret': { secret: 'only for this small test' },
  TLS: { tls: { ...authority.issue({ names: ['ip:127.0.0.1'] }), ca: authority.cert } },
}
const NO_UPSTREAM = 'HTTP/1.1 503 Service Unavailable\r\n\r\n'

/** Sends a first frame, and resolves with the error that ends the dial or its connection. */
async function failureOf(transport: Transport, address: string): Promise<unknown> {
  try {
    const connection = await transport.dial(address, { signal: new AbortController().signal })
    connection.send([Uint8Array.of(1)])
    return await new Promise(closed => connection.start({ frame() {}, drained() {}, closed }))
  } catch (error) {
    return error
  }
}

describe('the health code of the TCP transport', () => {
  const cleanUps: (() => unknown)[] = []
  afterEach(() => Promise.all(cleanUps.splice(0).map(each => each())))
  const open = (options: object) => {
    const transport = tcp({ port: 0, ...options })
    cleanUps.push(() => transport.close())
    return transport
  }

  for (const [protection, options] of Object.entries(protections))
    for (const [what, answer, code] of [
      ['closes', (socket: Socket) => socket.end(), 'member-down'],
      ['resets', (socket: Socket) => socket.resetAndDestroy(), 'member-down'],
      ['closes within a frame', (socket: Socket) => socket.end(Buffer.alloc(2)), 'member-down'],
      ['answers in HTTP', (socket: Socket) => socket.end(NO_UPSTREAM), 'link-refused'],
    ] as const)
      it(`is ${code} for a dial with ${protection} if a proxy ${what}`, async () => {
        const proxy = createServer(socket => socket.on('error', () => {}).once('data', () => answer(socket)))
        cleanUps.push(() => proxy.close())
        await once(proxy.listen(0, '127.0.0.1'), 'listening')
        const error = await failureOf(open(options), `tcp://127.0.0.1:${(proxy.address() as AddressInfo).port}`)
        expect(error).to.be.an('error')
        expect(healthCodeOf(error), String(error)).to.equal(code)
      })

  for (const protection of ['a secret', 'TLS'] as const)
    it(`is link-refused at a listener with ${protection} for a health check in HTTP`, async () => {
      const transport = open(protections[protection])
      let report: (error: unknown) => void
      const failure = new Promise(resolve => (report = resolve))
      await transport.listen(
        connection => connection.start({ frame() {}, drained() {}, closed: report }),
        ({ error }) => report(error),
      )
      const socket = connect(Number(new URL(transport.address).port), '127.0.0.1').on('error', () => {})
      socket.resume().end('GET / HTTP/1.1\r\n\r\n')
      expect(healthCodeOf(await failure)).to.equal('link-refused')
    })

  it('blames a certificate only for the handshake errors that name one', () => {
    const codes = ['ERR_TLS_HANDSHAKE_TIMEOUT', 'ERR_SSL_TLSV1_ALERT_UNKNOWN_CA', 'ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE']
    const found = codes.map(code => handshakeHealthCode(Object.assign(new Error(), { code })))
    expect(found).to.deep.equal(['member-silent', 'wrong-certificate', 'wrong-certificate'])
  })
})
