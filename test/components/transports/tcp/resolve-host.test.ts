import { expect } from 'chai'
import { type ErrorCode, hasCode } from '../../../../lib/index.ts'
import { findInHosts, fullNames, type NameService, resolveHost } from '../../../../transports/tcp/resolve-host.ts'
import { resolveTcpOptions } from '../../../../transports/tcp/tcp-options.ts'
import { TcpTransport } from '../../../../transports/tcp/tcp-transport.ts'
import { NameServer } from '../../../support/name-server.ts'

const never = new AbortController().signal
/** The resolv.conf of a pod in Kubernetes. */
const POD = 'search default.svc.cluster.local svc.cluster.local cluster.local\nnameserver 10.96.0.10\noptions ndots:5\n'

describe('name resolution', () => {
  it('takes literals and localhost as they are', async () => {
    expect(await resolveHost('10.1.2.3')).to.deep.equal(['10.1.2.3'])
    expect(await resolveHost('::1')).to.deep.equal(['::1'])
    expect(await resolveHost('LocalHost')).to.deep.equal(['127.0.0.1', '::1'])
  })

  it('reads a hosts file, IPv4 first', () => {
    const text =
      '# 10.9.9.9 zoo-1\n::1 zoo-1 loop # zoo-2\n\t10.0.0.1\tZoo-1  zoo-1.example\r\nnonsense zoo-1\n10.0.0.2 zoo-2\n'
    expect(findInHosts(text, 'zoo-1')).to.deep.equal(['10.0.0.1', '::1'])
    expect(findInHosts(text, 'zoo-2')).to.deep.equal(['10.0.0.2'])
    expect(findInHosts(text, 'zoo-1.example')).to.deep.equal(['10.0.0.1'])
    expect(findInHosts(text, 'zoo')).to.deep.equal([])
  })

  describe('by name servers', () => {
    let server: NameServer
    let service: NameService
    before(async () => {
      server = await NameServer.start({
        'zoo-1.test': '10.0.0.7',
        'zoo-6.test': '2001:0db8:0000:0000:0000:0000:0000:0007',
        'zoo-0.zoo.default.svc.cluster.local': '10.0.0.8',
        'broken.default.svc.cluster.local': 'failure',
        'broken.svc.cluster.local': '10.0.0.9',
        'silent.test': 'silence',
      })
      service = { servers: [server.address], resolvConf: 'search .' }
    })
    beforeEach(() => server.asked.splice(0))
    after(() => server.close())

    const codeOf = async (promise: Promise<unknown>, code: ErrorCode): Promise<string> => {
      const error: unknown = await promise.catch(caught => caught)
      expect(hasCode(error, code), String(error)).to.equal(true)
      return String(error)
    }

    it('finds what is not in the hosts file', async () => {
      expect(await resolveHost('zoo-1.test', never, service)).to.deep.equal(['10.0.0.7'])
      expect(await resolveHost('ZOO-6.test.', never, service)).to.deep.equal(['2001:db8::7'])
      await codeOf(resolveHost('zoo-3.test', never, service), 'TRANSPORT_FAILED')
    })

    it('finds short names in the search domains', async () => {
      const inPod = { ...service, resolvConf: POD }
      expect(await resolveHost('zoo-0.zoo', never, inPod)).to.deep.equal(['10.0.0.8'])
      expect(new Set(server.asked)).to.deep.equal(new Set(['zoo-0.zoo.default.svc.cluster.local']))
      expect(await resolveHost('broken', never, inPod)).to.deep.equal(['10.0.0.9'])
    })

    it('says which names it has asked for', async () => {
      const resolving = resolveHost('zoo-9', never, { ...service, resolvConf: 'search a.test b.test' })
      const message = await codeOf(resolving, 'TRANSPORT_FAILED')
      expect(message).to.include('zoo-9 has no address (asked for zoo-9.a.test, zoo-9.b.test, zoo-9)')
    })

    it('ends with its signal, and with its transport', async () => {
      const abort = new AbortController()
      const resolving = resolveHost('silent.test', abort.signal, service)
      abort.abort()
      await codeOf(resolving, 'ABORTED')
      await codeOf(resolveHost('silent.test', abort.signal, service), 'ABORTED')
      const transport = new TcpTransport(resolveTcpOptions({ port: 0 }), (host, signal) =>
        resolveHost(host, signal, service),
      )
      const dialling = transport.dial('tcp://silent.test:1', { signal: never })
      const closing = transport.close()
      await codeOf(dialling, 'TRANSPORT_FAILED')
      await closing
    })
  })
})

describe('the full names of a host name', () => {
  for (const [name, resolvConf, expected] of [
    ['zoo-1', '', ['zoo-1.here.example', 'zoo-1']],
    ['zoo-1', 'search a.example\tB.example.\n', ['zoo-1.a.example', 'zoo-1.b.example', 'zoo-1']],
    ['zoo-1', 'search a.example\r\ndomain b.example c.example\r\n', ['zoo-1.b.example', 'zoo-1']],
    ['zoo-1', '# search a.example\n; search b.example\nsearch .\n', ['zoo-1']],
    ['zoo-1.a', 'search b.example', ['zoo-1.a', 'zoo-1.a.b.example']],
    ['zoo-1.a', 'search b.example\noptions rotate ndots:2', ['zoo-1.a.b.example', 'zoo-1.a']],
    ['zoo-1', 'search b.example\noptions ndots:0', ['zoo-1', 'zoo-1.b.example']],
    ['zoo-1.a.', 'search b.example\noptions ndots:5', ['zoo-1.a']],
  ] as const)
    it(`${name} with ${JSON.stringify(resolvConf)}`, () =>
      expect(fullNames(name, resolvConf, 'me.here.example')).to.deep.equal(expected))
})
