/** The option `join`: its checks, and its names at a name server of the test. */
import { expect } from 'chai'
import { readZooCfg } from '../../../../lib/cli/zoo-cfg/zoo-cfg.ts'
import { discoverer } from '../../../../lib/fleet/join/discovery.ts'
import { resolvePeerOptions } from '../../../../lib/host/options/peer-options.ts'
import { memory, memoryNetwork } from '../../../../transports/memory/index.ts'
import { tcp } from '../../../../transports/tcp/index.ts'
import { resolveSeeds } from '../../../../transports/tcp/resolve-seeds.ts'
import { NameServer } from '../../../support/name-server.ts'

const resolve = (options: object) =>
  resolvePeerOptions({ dataDir: ':memory:', transport: tcp({ port: 0 }), join: 'dns://peers:2888', ...options })

describe('discovery', () => {
  let server: NameServer
  const discover = (join: unknown, { signal } = new AbortController()) => {
    const service = { servers: [server.address], resolvConf: 'search shop.test\noptions ndots:5' }
    return discoverer(resolve({ join }), (name, signal) => resolveSeeds(name, signal, service))(signal)
  }

  before(async () => {
    server = await NameServer.start({
      'peers.shop.test': ['127.0.0.2', '127.0.0.3', '0000:0000:0000:0000:0000:0000:0000:0001'],
      '_peers._tcp.peers.shop.test': ['2888 a.peers.shop.test', '2889 b.peers.shop.test'],
      'silent.shop.test': 'silence',
    })
  })
  after(() => server.close())

  it('finds all A and AAAA records, by the search domains', async () => {
    const addresses = ['tcp://127.0.0.2:2888', 'tcp://127.0.0.3:2888', 'tcp://[::1]:2888']
    expect(await discover('dns://peers:2888')).to.deep.equal({ addresses, failure: undefined })
  })

  it('finds hosts and ports of SRV records, also for a function', async () => {
    const { addresses } = await discover(() => ['srv://_peers._tcp.peers'])
    expect(addresses).to.have.members(['tcp://a.peers.shop.test:2888', 'tcp://b.peers.shop.test:2889'])
  })

  it('reports a name that does not exist, and keeps the other seeds', async () => {
    const { addresses, failure } = await discover(['srv://missing', 'tcp://127.0.0.1:1'])
    expect(addresses).to.deep.equal(['tcp://127.0.0.1:1'])
    expect(failure).to.include('missing has no address')
  })

  it('ends a query when it is aborted', async () => {
    const asking = new AbortController()
    setImmediate(() => asking.abort())
    expect((await discover('srv://silent', asking)).failure).to.include('ABORTED')
  })
})

describe('the options of joining', () => {
  const wrong: readonly (readonly [object, string])[] = [
    [{ join: [] }, 'join must be an address'],
    [{ join: [7] }, 'a seed must be a line'],
    [{ join: 'peers:2888' }, 'must be an address of this transport, dns://NAME:PORT'],
    [{ join: 'dns://peers' }, "'dns://peers' must be an address"],
    [{ join: Array(513).fill('srv://a') }, 'at most 512'],
    [{ transport: undefined }, 'transport is missing'],
    [{ transport: memory({ network: memoryNetwork(), name: 'a' }) }, 'needs the transport tcp()'],
    [{ bootstrap: { expect: 1 } }, "bootstrap must be 'single'"],
    [{ bootstrap: null }, 'with 3, 5 or 7'],
    [{ join: undefined, bootstrap: { expect: 3 } }, 'join is missing'],
    [{ id: 1 }, 'id needs members'],
    [{ id: 1, members: { 1: 'tcp://a:1' }, bootstrap: 'single' }, 'bootstrap cannot be used with members'],
    [{ id: 1, join: undefined, zone: 'a' }, 'zone needs join'],
    [{ zone: 'a\nb' }, 'zone must be a text'],
    [{ signal: {} }, 'signal must be an AbortSignal'],
    [{ reconfigEnabled: false }, 'need reconfigEnabled'],
  ]
  for (const [options, message] of wrong) {
    it(`refuses: ${message}`, () => {
      expect(() => resolve(options))
        .to.throw(message)
        .with.property('code', 'BAD_OPTIONS')
    })
  }

  it('are checked in a configuration file', () => {
    const read = (lines: string) => readZooCfg(`dataDir=:memory:\n${lines}`, String, String)
    expect(read('vivarium.bootstrap=5\nvivarium.address=tcp://a:1').options.bootstrap).to.deep.equal({ expect: 5 })
    expect(() => read('vivarium.bootstrap=2')).to.throw(/must be single, 3, 5 or 7.*vivarium.address must say/)
    expect(() => read('vivarium.address=tcp://a:1')).to.throw('vivarium.address needs vivarium.join')
  })
})
