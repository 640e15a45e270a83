/** Clients that authenticate by SASL, at peers with users and without. */
import { expect } from 'chai'
import { type AuthScheme, connect as connectClient, type Peer } from '../../../lib/index.ts'
import { responseTo, saslUser, WireClient } from '../../support/zookeeper/wire-client.ts'
import {
  AUTH_FAILED,
  createOwn,
  identitiesOf,
  LOOPBACK,
  messageOf,
  NO_AUTH,
  PortFixture,
  readOwn,
} from './port-fixture.ts'

const PASSWORD = 'correct horse'
const sasl = { users: { alice: PASSWORD, bob: PASSWORD, root: PASSWORD, super: PASSWORD }, superUsers: ['root'] }
const NO_ZXID = { epoch: 0, counter: 0 }
const REFUSAL = { zxid: NO_ZXID, err: AUTH_FAILED, token: null }

const connect = (peer: Peer) => WireClient.connect(peer.clientPort!.port)
const userOf = (username: string, password = PASSWORD) => saslUser(username, password)

async function step(client: WireClient, token: Uint8Array = new Uint8Array(0)) {
  const answer = await client.call('sasl', { token })
  return { zxid: answer.zxid, err: answer.err, ...responseTo('sasl', answer) }
}

async function logIn(peer: Peer, name: string): Promise<WireClient> {
  const [client, user] = [await connect(peer), userOf(name)]
  user.verify((await step(client, user.respond((await step(client)).token))).token)
  return client
}

describe('a client that asks for SASL', () => {
  const fixture = new PortFixture()

  it("learns of ZooKeeper's FIPS mode if the mechanism is refused, and not if its password is", async () => {
    const refusalBy = (peer: Peer) =>
      messageOf(connectClient(`127.0.0.1:${peer.clientPort!.port}`, { sasl: { username: 'alice', password: 'x' } }))
    expect(await refusalBy(await fixture.open({ port: 0 }))).to.match(/AUTH_FAILED.*zookeeper\.fips-mode=false/)
    expect(await refusalBy(await fixture.open({ port: 0, sasl })))
      .to.include('AUTH_FAILED')
      .and.not.include('fips')
  })

  it('is known to ACLs by its user name', async () => {
    const peer = await fixture.open({ port: 0, sasl }, { enforceAuthSchemes: ['sasl'] })
    await createOwn(peer, 'sasl', 'alice')
    const clients = await Promise.all([...Object.keys(sasl.users).map(name => logIn(peer, name)), connect(peer)])
    expect(await identitiesOf(clients[0]!)).to.deep.equal([LOOPBACK, 'sasl:alice'])
    expect(await Promise.all(clients.map(readOwn))).to.deep.equal([0, NO_AUTH, 0, 0, -124])
  })

  it('has its identity from its response on, in the order of its requests', async () => {
    const peer = await fixture.open({ port: 0, sasl })
    await createOwn(peer, 'sasl', 'alice')
    const client = await connect(peer)
    const response = userOf('alice').respond((await step(client)).token)
    const [before, , after] = await Promise.all([readOwn(client), step(client, response), readOwn(client)])
    expect([before, after]).to.deep.equal([NO_AUTH, 0])
    expect(await step(client, response)).to.deep.equal(REFUSAL)
  })

  for (const [name, password] of [
    ['alice', 'wrong'],
    ['stranger', ''],
    ['constructor', ''],
  ] as const)
    it(`is refused, closed and audited as ${name} with the password '${password}'`, async () => {
      const audited: string[] = []
      const peer = await fixture.open(
        { port: 0, sasl },
        { audit: ({ operation, result }) => void audited.push(`${operation} ${result}`) },
      )
      const client = await connect(peer)
      const { token } = await step(client)
      const [first, second] = [
        step(client, userOf(name, password).respond(token)),
        step(client, userOf('alice').respond(token)),
      ]
      expect(await messageOf(second)).to.include('ended without an answer')
      expect(await first).to.deep.equal(REFUSAL)
      await fixture.logged('the user name or the password is wrong', '127.0.0.1:')
      expect(audited.filter(line => line.startsWith('addAuth'))).to.deep.equal(['addAuth AUTH_FAILED'])
    })

  it('cannot use the response of another connection, or an auth packet', async () => {
    const peer = await fixture.open({ port: 0, sasl })
    const [one, other] = [await connect(peer), await connect(peer)]
    await step(other)
    expect(await step(other, userOf('alice').respond((await step(one)).token))).to.deep.equal(REFUSAL)
    const packet = { type: 0, scheme: 'sasl', auth: Buffer.from('alice') }
    expect((await one.call('auth', packet)).err).to.equal(AUTH_FAILED)
  })

  it('gets AuthFailed for another mechanism, and its token stays out of the log', async () => {
    for (const peer of [await fixture.open({ port: 0, sasl }), await fixture.open({ port: 0 })])
      for (const token of [`\0alice\0${PASSWORD}`, '\x60\x82\x02', 'n,,n=alice,r=abc'])
        expect(await step(await connect(peer), Buffer.from(token, 'latin1'))).to.deep.equal(REFUSAL)
    await fixture.logged('only DIGEST-MD5 is supported')
    expect(fixture.log.join()).not.to.include(PASSWORD)
  })

  describe('at a peer without users', () => {
    it('gets a response without a token, then AuthFailed, and the log says what to do', async () => {
      const client = await connect(await fixture.open({ port: 0 }))
      expect(await step(client)).to.deep.equal({ zxid: NO_ZXID, err: 0, token: null })
      await fixture.logged('zookeeper.sasl.client=false')
      expect((await client.ping()).err).to.equal(0)
      expect(await step(client)).to.deep.equal(REFUSAL)
    })

    it('gets the same where authentication is enforced', async () => {
      const client = await connect(await fixture.open({ port: 0 }, { enforceAuthSchemes: ['digest'] }))
      expect(await step(client)).to.deep.equal({ zxid: NO_ZXID, err: 0, token: null })
    })

    it("can use an application's own scheme of that name", async () => {
      const own: AuthScheme = {
        name: 'sasl',
        authenticates: true,
        acceptsId: () => true,
        matches: (id, identity) => id === identity,
        userName: identity => identity,
        authenticate: () => [{ scheme: 'sasl', id: 'own' }],
      }
      const authSchemes = [own]
      const client = await connect(await fixture.open({ port: 0 }, { authSchemes }))
      await client.call('auth', { type: 0, scheme: 'sasl', auth: null })
      expect(await identitiesOf(client)).to.include('sasl:own')
      expect(await messageOf(fixture.open({ port: 0, sasl }, { authSchemes }))).to.match(/^BAD_OPTIONS/)
    })
  })

  it('finds no peer with a user whose password is missing', async () => {
    for (const users of [{}, { alice: '' }, { alice: undefined }, { alice: ['a'] }, ['alice']])
      expect(await messageOf(fixture.open({ port: 0, sasl: { users } as never }))).to.include(
        'clientPort.sasl.users must',
      )
  })
})
