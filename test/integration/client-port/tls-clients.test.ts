/** TLS at the client port: client authentication and identities, handshake limits, and certificate reloading. */
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { renameSync, rmSync, writeFileSync } from 'node:fs'
import { connect as dialPlain, type Socket } from 'node:net'
import { join } from 'node:path'
import { Duplex } from 'node:stream'
import { type ConnectionOptions, connect as dialTls, type TLSSocket } from 'node:tls'
import { expect } from 'chai'
import type { ClientPortOptions, ClientTlsOptions, Peer } from '../../../lib/index.ts'
import { type Credentials, makeAuthority } from '../../support/certificates.ts'
import { WireClient, word } from '../../support/zookeeper/wire-client.ts'
import {
  AUTH_FAILED,
  closed,
  createOwn,
  identitiesOf,
  LOOPBACK,
  messageOf,
  NO_AUTH,
  PortFixture,
  readOwn,
} from './port-fixture.ts'

const [authority, foreign] = [makeAuthority(), makeAuthority('foreign')]
const serverNamed = (commonName: string) => authority.issue({ commonName, names: [LOOPBACK] })
const [server, renewed] = [serverNamed('first'), serverNamed('second')]
const [alice, bob] = [authority.issue({ commonName: 'alice' }), authority.issue({ commonName: 'bob' })]
const foreignAlice = foreign.issue({ commonName: 'alice' })

const dial = (peer: Peer, options: ConnectionOptions) =>
  dialTls({ ...peer.secureClientPort, ca: authority.cert, ...options })
const connect = (peer: Peer, options: ConnectionOptions = {}) => WireClient.over(dial(peer, options))
const admits = async (peer: Peer, options?: ConnectionOptions) =>
  (await connect(peer, options)).responseBytes !== undefined
const shownBy = async (peer: Peer) => ((await connect(peer, alice)).socket as TLSSocket).getPeerCertificate().subject.CN

describe('TLS at the client port', () => {
  const fixture = new PortFixture()
  const open = (tls: ClientTlsOptions = {}, more: ClientPortOptions = {}) =>
    fixture.open({ port: 0, tls: { ...server, ca: authority.cert, ...tls }, ...more })

  for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
    it(`${maxVersion}: ACLs know a client by the subject of its certificate`, async () => {
      const peer = await open({ maxVersion, superUser: 'CN=root' })
      await createOwn(peer, 'x509', 'CN=alice')
      const clients = await Promise.all(
        [alice, bob, authority.issue({ commonName: 'root' })].map(each => connect(peer, each)),
      )
      expect((clients[0]!.socket as TLSSocket).getProtocol()).to.equal(maxVersion)
      expect(await identitiesOf(clients[0]!)).to.deep.equal([LOOPBACK, 'x509:CN=alice'])
      expect(await Promise.all(clients.map(readOwn))).to.deep.equal([0, NO_AUTH, 0])
    })

    const refused: [string, Credentials][] = [
      ['UNABLE_TO_VERIFY_LEAF_SIGNATURE', foreignAlice],
      ['CERT_HAS_EXPIRED', authority.issue({ commonName: 'a', validFrom: -2, validUntil: -1 })],
      ['INVALID_PURPOSE', authority.issue({ commonName: 'a', purposes: ['server'] })],
      ['CERT_REVOKED', bob],
      ['more than 2048 bytes', authority.issue({ commonName: 'a'.repeat(2100) })],
    ]
    for (const clientAuth of ['need', 'want'] as const)
      for (const [reason, credentials] of refused)
        it(`${maxVersion}, ${clientAuth}: refuses a certificate and logs ${reason}`, async () => {
          const peer = await open({ maxVersion, clientAuth, crl: foreign.revoke() + authority.revoke(bob) })
          expect([await admits(peer, credentials), await admits(peer, alice)]).to.deep.equal([false, true])
          await fixture.logged('certificate of a client is refused', '127.0.0.1:', reason)
        })

    it(`${maxVersion}: resumes no TLS session, so that each certificate is checked`, async () => {
      const peer = await open({ maxVersion })
      const first = dial(peer, alice)
      const [[session]] = await Promise.all([once(first, 'session'), WireClient.over(first)])
      expect(await admits(peer, { session })).to.equal(false)
      await fixture.logged('PEER_DID_NOT_RETURN_A_CERTIFICATE')
    })
  }

  it('ends a record with each frame, as kazoo and the C client need it, but not for its own client', async () => {
    const client = await connect(await open(), alice)
    // Node emits the content of each record by itself.
    let received = 0
    client.socket.on('data', () => received++)
    const exists = () => client.post('exists', { path: '/', watch: false })
    await client.answer(Array.from({ length: 50 }, exists).at(-1)!)
    expect(received).to.equal(50)
    await client.call('whoAmI', true)
    received = 0
    await client.answer(Array.from({ length: 50 }, exists).at(-1)!)
    expect(received).to.be.below(50)
  })

  it('gives no identity without a certificate, without a subject, or without ca', async () => {
    const peer = await open({ clientAuth: 'want' })
    const clients = [connect(peer), connect(peer, authority.issue()), connect(await open({ ca: undefined }), alice)]
    for (const client of await Promise.all(clients)) expect(await identitiesOf(client)).to.deep.equal([LOOPBACK])
  })

  it('takes no identity from an auth packet of the scheme x509', async () => {
    const peer = await open({ clientAuth: 'want' })
    const packet = { type: 0, scheme: 'x509', auth: Buffer.from('CN=alice') }
    const [known, unknown] = [await connect(peer, bob), await connect(peer)]
    expect((await known.call('auth', packet)).err).to.equal(0)
    expect(await identitiesOf(known)).to.deep.equal([LOOPBACK, 'x509:CN=bob'])
    expect((await unknown.call('auth', packet)).err).to.equal(AUTH_FAILED)
  })

  it('trusts an intermediate authority without its root, and none from the key store', async () => {
    const team = authority.delegate('team')
    const peer = await open({ ca: team.cert, cert: server.cert + authority.cert })
    expect([await admits(peer, team.issue({ commonName: 'a' })), await admits(peer, alice)]).to.deep.equal([
      true,
      false,
    ])
  })

  it("trusts a client's own certificate in ca, while it is valid for clients", async () => {
    const another = (more = {}) => authority.issue({ commonName: 'alice', ...more })
    const listed = [alice, another(), another({ validFrom: -2, validUntil: -1 }), another({ purposes: ['server'] })]
    const peer = await open({ ca: listed.map(({ cert }) => cert).join('') })
    const admitted = await Promise.all([...listed, another(), {}].map(each => admits(peer, each)))
    expect(admitted).to.deep.equal([true, true, false, false, false, false])
    await peer.replaceCertificates({ ca: alice.cert + authority.cert, crl: authority.revoke(alice) })
    expect([await admits(peer, alice), await admits(peer, bob)]).to.deep.equal([false, true])
  })

  it('sends its intermediate certificates, in whatever order they are stored', async () => {
    const team = authority.delegate('team')
    const { key, cert } = team.issue({ names: [LOOPBACK], commonName: 'a' })
    expect(await admits(await open({ key, cert: team.cert + cert }), alice)).to.equal(true)
  })

  it('warns of its own expired certificate', async () => {
    await open(authority.issue({ validFrom: -2, validUntil: -1 }))
    await fixture.logged('has expired')
  })

  describe('ports', () => {
    it('serves no plain client by default', async () => {
      const peer = await open()
      expect(await word(peer.clientPort!.port, 'srvr')).to.equal('')
      await fixture.logged('sent plaintext to a TLS port')
    })

    it('has a plain and a secure one side by side, and reports both', async () => {
      const peer = await open({ port: 0 }, { fourLetterWords: ['conf'], adminServer: 0 })
      const [plain, secure] = [peer.clientPort!.port, peer.secureClientPort!.port]
      expect([await admits(peer, alice), await admits(peer, { ...alice, port: plain })]).to.deep.equal([true, false])
      await fixture.logged('sent TLS to a plaintext port')
      const answer = await fetch(`http://127.0.0.1:${peer.adminServer!.port}/commands/connections`)
      expect(await answer.json())
        .to.have.property('secure_connections')
        .with.length(1)
      expect(await word(plain, 'conf')).to.include(`clientPort=${plain}\nsecureClientPort=${secure}\n`)
      expect(await word(secure, 'conf')).to.equal('')
    })

    it('takes both kinds at a unified one, where an identity stays with its connection', async () => {
      const peer = await open({ portUnification: true })
      const { session } = await connect(peer, alice)
      const moved = await WireClient.connect(peer.clientPort!.port, session)
      expect(moved.session).to.deep.equal(session)
      expect(await identitiesOf(moved)).to.deep.equal([LOOPBACK])
    })

    it('answers clients of both kinds that have closed their half', async () => {
      const peer = await open({ portUnification: true })
      await createOwn(peer, 'world', 'anyone')
      for (const client of [await connect(peer, alice), await WireClient.connect(peer.clientPort!.port)]) {
        const answers = Array.from({ length: 40 }, () => readOwn(client))
        client.socket.end()
        expect(new Set(await Promise.all(answers))).to.deep.equal(new Set([0]))
        await client.until(() => client.ended)
      }
    })
  })

  describe('R2: limits', () => {
    const longTimeouts = { sessionlessTimeoutMs: 3_600_000 }

    /** Sends a ClientHello, waits for the response, and sends nothing more. */
    async function stalled(peer: Peer): Promise<Socket> {
      const socket = dialPlain(peer.secureClientPort!).on('error', () => {})
      dialTls({ socket: new Duplex({ read() {}, write: (chunk, _, done) => void socket.write(chunk, done) }) })
      await once(socket, 'data')
      return socket
    }

    for (const limit of ['connectionsMax', 'connectionsPerAddressMax', 'sessionlessMax'])
      it(`${limit} counts a handshake, for all ports together, until its client leaves`, async () => {
        const peer = await open({ port: 0 }, { [limit]: 1, ...longTimeouts })
        const socket = await stalled(peer)
        expect([await admits(peer, alice), await word(peer.clientPort!.port, 'srvr')]).to.deep.equal([false, ''])
        await closed(socket.end())
        // The port may see the end a turn later than the client.
        expect((await admits(peer, alice)) || (await admits(peer, alice))).to.equal(true)
      })

    it('sessionlessMax counts no client with a session', async () => {
      const peer = await open({}, { sessionlessMax: 1 })
      const client = await connect(peer, alice)
      expect([await admits(peer, bob), (await client.ping()).err]).to.deep.equal([true, 0])
    })

    it('sessionlessTimeoutMs ends a connection before, in and after its handshake', async () => {
      const peer = await open({}, { sessionlessTimeoutMs: 200 })
      const sockets = [dialPlain(peer.clientPort!), dialPlain(peer.clientPort!), dial(peer, alice)]
      sockets[1]!.write(Buffer.of(0x16, 3))
      await Promise.all(sockets.map(closed))
    })

    it('ends a connection with a malformed record, and refuses to renegotiate', async () => {
      const peer = await open({ maxVersion: 'TLSv1.2' }, longTimeouts)
      const socket = await stalled(peer)
      socket.write(Buffer.alloc(100, 0xff))
      await closed(socket)
      const secure = (await connect(peer, alice)).socket as TLSSocket
      secure.renegotiate({}, () => {})
      expect((await once(secure, 'error'))[0].message).to.include('no renegotiation')
    })

    it('R3: close() ends handshakes', async () => {
      const peer = await open({}, longTimeouts)
      await Promise.all([closed(await stalled(peer)), peer.close()])
    })
  })

  describe('replacing certificates', () => {
    it('follows the files, and keeps the old ones while the new ones are unusable', async () => {
      const [key, cert] = [{ file: join(fixture.folder, 'key') }, { file: join(fixture.folder, 'cert') }]
      writeFileSync(key.file, server.key)
      writeFileSync(cert.file, server.cert)
      const peer = await open({ key, cert, reloadMs: 5 })
      const client = await connect(peer, alice)
      rmSync(key.file)
      await fixture.logged('keeps its certificates', key.file, 'ENOENT')
      writeFileSync(key.file, renewed.key)
      await fixture.logged('keeps its certificates', 'no certificate belongs to the private key')
      expect(await shownBy(peer)).to.equal('first')
      writeFileSync(`${cert.file}.new`, renewed.cert)
      renameSync(`${cert.file}.new`, cert.file)
      await fixture.logged('has loaded', new X509Certificate(renewed.cert).serialNumber)
      expect(await shownBy(peer)).to.equal('second')
      expect((await client.ping()).err).to.equal(0)
      expect(fixture.log.filter(line => line.includes('has loaded'))).to.have.length(2)
    })

    for (const thread of [false, true])
      it(`takes them from replaceCertificates, all or nothing (thread: ${thread})`, async () => {
        const peer = await fixture.open({ tls: { ...server, ca: Buffer.from(authority.cert), port: 0 } }, { thread })
        const wrong = peer.replaceCertificates({ ...renewed, ca: Buffer.from('feedfeed', 'hex') })
        expect(await messageOf(wrong)).to.match(/^BAD_OPTIONS: clientPort.tls.ca: .* JKS/)
        await peer.replaceCertificates()
        expect(await shownBy(peer)).to.equal('first')
        await peer.replaceCertificates({ pfx: renewed.key + renewed.cert })
        expect(await shownBy(peer)).to.equal('second')
        await peer.replaceCertificates({ ...server, ca: foreign.cert })
        expect([await admits(peer, alice), await admits(peer, foreignAlice)]).to.deep.equal([false, true])
        await peer.close()
        expect(await messageOf(peer.replaceCertificates(server))).to.match(/^CLOSED/)
      }).timeout(120_000)

    it('refuses what would have no effect', async () => {
      const [plain, unasking] = [await fixture.open({ port: 0 }), await open({ ca: undefined })]
      for (const peer of [plain, unasking])
        expect(await messageOf(peer.replaceCertificates({ ca: authority.cert }))).to.match(/^BAD_OPTIONS/)
    })
  })

  const wrongOptions: [string, object][] = [
    ['tls needs either key and cert, or pfx', { key: undefined }],
    ['tls needs either', { pfx: server.key }],
    ['tls.key is not PEM', { key: 'server.key' }],
    ['tls.cert: no certificate belongs', { key: alice.key }],
    ['tls.key: it holds no private key', { key: alice.cert }],
    ['tls.ca: it holds no certificate', { ca: alice.key }],
    ['tls.ca (.): it must be a file', { ca: { file: '.' } }],
    ['tls.ca is missing', { ca: undefined, clientAuth: 'need' }],
    ['tls.crl: it holds no revocation list', { crl: alice.cert }],
    ['tls.rejectUnauthorized is not an option', { rejectUnauthorized: false }],
    ["tls.minVersion must be 'TLSv1.2' or 'TLSv1.3'", { minVersion: 'TLSv1' }],
    ['no cipher match', { ciphers: 'nothing' }],
  ]
  for (const [message, options] of wrongOptions)
    it(`does not start: ${message}`, async () => {
      expect(await messageOf(open(options)))
        .to.match(/^BAD_OPTIONS/)
        .and.include(message)
        .and.not.include('BEGIN')
    })
})
