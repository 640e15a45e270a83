/** TLS, authentication and Unix sockets of the commands, by flag, variable and file. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { Peer } from '../../../lib/index.js'
import { makeAuthority } from '../../support/certificates.js'
import { Workplace } from './servers.js'

describe('the connection of a command', function () {
  this.timeout(60_000)
  const authority = makeAuthority()
  const place: Workplace = new Workplace(async () => {
    const tls = { ...authority.issue({ names: ['ip:127.0.0.1'] }), ca: authority.cert }
    const clientPort = { port: 0, path: join(place.folder, 's'), tls, sasl: { users: { bob: 'pass word' } } }
    const peer = await Peer.open({ id: 1, dataDir: ':memory:', clientPort })
    port = peer.clientPort!.port
    return { connectString: `unix:${clientPort.path}`, stop: () => peer.close() }
  })
  let port: number
  const { reported } = place
  const file = (name: string, text: string): string => {
    writeFileSync(join(place.folder, name), text)
    return join(place.folder, name)
  }

  it('speaks TLS, also for status and for a folder', async () => {
    const { key, cert } = authority.issue({ commonName: 'carol' })
    const untrusting = `-s 127.0.0.1:${port} --tls-key ${file('key', key)} --tls-cert ${file('cert', cert)}`
    const flags = `${untrusting} --tls-ca ${file('ca', authority.cert)}`
    expect(await reported(`whoami ${flags}`)).to.include('x509:CN=carol')
    expect((await reported(`status ${flags}`)).join()).to.match(/^0,SERVER.*standalone/)
    expect((await reported(`status ${untrusting}`)).join()).to.match(/^69,.*certificate/)
    mkdirSync(join(place.folder, 'config'))
    file('config/a.json', '1')
    expect(await reported(`sync ${place.folder}/config /c --once ${flags}`)).to.deep.equal([0, '/c/a.json created'])
  })

  it('takes secrets from files and variables, and prefers the flag', async () => {
    const env = { VIVARIUM_AUTH: 'digest:env:x', VIVARIUM_SASL_FILE: file('sasl', '\uFEFFbob:pass word\r\n\r\n') }
    expect(await reported('whoami', { env })).to.have.members([0, 'digest:env', 'sasl:bob'])
    const auth = file('auth', 'digest:a:x\n\ndigest:b:x')
    expect(await reported(`whoami --auth-file ${auth}`, { env })).to.have.members([
      0,
      'digest:a',
      'digest:b',
      'sasl:bob',
    ])
  })

  it('shows no secret when it is refused', async () => {
    for (const [flag, code] of [
      ['--sasl bob:hunter2', 77],
      ['--auth hunter2', 64],
      ['--sals=hunter2', 64],
    ] as const)
      expect((await reported(`ls ${flag}`)).join())
        .to.match(new RegExp(`^${code},`))
        .and.not.include('hunter2')
  })
})
