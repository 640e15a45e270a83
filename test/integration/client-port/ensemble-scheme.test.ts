/** What ZooKeeper's clients use to tell one ensemble or server from another. */
import { expect } from 'chai'
import { connect, type Peer } from '../../../lib/index.ts'
import { word } from '../../support/zookeeper/wire-client.ts'
import { messageOf, PortFixture } from './port-fixture.ts'

const addressOf = (peer: Peer) => `127.0.0.1:${peer.clientPort!.port}`
const named = (credentials: string) => ({ scheme: 'ensemble', credentials })

describe('the scheme ensemble', () => {
  const fixture = new PortFixture()

  it('admits a listed or empty name, also before an enforced scheme, and gives no identity', async () => {
    const peer = await fixture.open({ port: 0, ensembleNames: ['old', 'shop'] }, { enforceAuthSchemes: ['digest'] })
    const auth = [named('shop'), named(''), { scheme: 'digest', credentials: 'alice:secret' }]
    await using zk = await connect(addressOf(peer), { auth })
    await zk.addAuth('ensemble', 'old')
    expect((await zk.whoAmI()).map(({ scheme }) => scheme)).to.deep.equal(['ip', 'digest'])
  })

  it('closes the connection for another name, so that the client is not ended', async () => {
    const peer = await fixture.open({ port: 0, ensembleNames: ['shop'] })
    const stop = new AbortController()
    const connecting = connect(addressOf(peer), { auth: [named('bank')], signal: stop.signal })
    const ended = connecting.catch(error => error.code)
    await fixture.logged('expects another ensemble', 'bank')
    stop.abort()
    expect(await ended).to.equal('ABORTED')
  })

  it('admits every name with an empty list, and none without the option', async () => {
    const [any, none] = [await fixture.open({ port: 0, ensembleNames: [] }), await fixture.open({ port: 0 })]
    await (await connect(addressOf(any), { auth: [named('bank')] })).close()
    expect(await messageOf(connect(addressOf(none), { auth: [named('bank')] }))).to.include('AUTH_FAILED')
  })
})

describe('the version of a peer', () => {
  const fixture = new PortFixture()

  it("has a build date in the format that Go's client requires", async () => {
    const peer = await fixture.open({ port: 0, fourLetterWords: ['*'] })
    for (const name of ['srvr', 'stat', 'mntr', 'envi'])
      expect(await word(peer.clientPort!.port, name)).to.match(
        /version\W+[\w.-]+, built on \d\d\/\d\d\/\d{4} \d\d:\d\d UTC\n/,
      )
  })
})
