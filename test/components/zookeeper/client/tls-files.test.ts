/** `connect` takes its keys and certificates as files, as the client port does. */
import { renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { type ConnectTlsOptions, connect, type Peer } from '../../../../lib/index.ts'
import { tlsContexts } from '../../../../lib/zookeeper/client/tls-context.ts'
import { LOOPBACK, PortFixture } from '../../../integration/client-port/port-fixture.ts'
import { type Credentials, makeAuthority } from '../../../support/certificates.ts'
import { Heard, refused } from '../../../support/refusal.ts'

const authority = makeAuthority()
const server = { ...authority.issue({ names: [LOOPBACK] }), ca: authority.cert }
const [alice, bob] = [authority.issue({ commonName: 'alice' }), authority.issue({ commonName: 'bob' })]

describe('connect with TLS files', () => {
  const fixture = new PortFixture()
  const file = (name: string, content: string) => {
    const path = join(fixture.folder, name)
    writeFileSync(`${path}.new`, content)
    renameSync(`${path}.new`, path)
    return { file: path }
  }
  const filesOf = ({ key, cert }: Credentials): ConnectTlsOptions => ({
    ca: file('ca.crt', authority.cert.replaceAll('\n', '\r\n')),
    key: file('client.key', key),
    cert: file('client.crt', cert),
  })
  const addressOf = (peer: Peer) => `127.0.0.1:${peer.secureClientPort!.port}`

  it('uses a renewed certificate for its next connection, and takes the restart of its server for no warning', async () => {
    const dataDir = join(fixture.folder, 'data')
    const peer = await fixture.open({ port: 0, tls: server }, { dataDir })
    const { port } = peer.secureClientPort!
    const logger = new Heard()
    const zk = await connect(addressOf(peer), { tls: filesOf(alice), logger })
    const subject = async () => (await zk.whoAmI()).find(({ scheme }) => scheme === 'x509')?.user
    try {
      expect(await subject()).to.equal('CN=alice')
      filesOf(bob)
      await peer.close()
      await fixture.open({ port, tls: server }, { dataDir })
      expect(await subject()).to.equal('CN=bob')
      expect(logger.has('info the client has lost its connection'), logger.lines.join('\n')).to.equal(true)
    } finally {
      await zk.close()
    }
  })

  it('keeps the previous files while a renewal is half done, with one warning', () => {
    const heard = new Heard()
    const context = tlsContexts(filesOf(alice), heard)
    const first = context()
    file('client.key', bob.key)
    expect([context() === first, context() === first, heard.lines.length]).to.deep.equal([true, true, 1])
    file('client.crt', bob.cert)
    expect(context()).not.to.equal(first)
  })

  it('names the option and the file that it cannot use', async () => {
    const wrong: ConnectTlsOptions[] = [
      { ca: { file: join(fixture.folder, 'missing') } },
      { ca: [authority.cert, file('text', 'no certificate')] },
      { pfx: { file: fixture.folder } },
    ]
    for (const tls of wrong) {
      const { message } = await refused(connect('unix:/nonexistent', { tls }), 'BAD_OPTIONS')
      expect(message).to.include(`tls.${Object.keys(tls)[0]} (${fixture.folder}`)
    }
    await refused(connect('unix:/nonexistent', { tls: { ca: { path: 'ca.crt' } as never } }), 'BAD_OPTIONS')
  })
})
