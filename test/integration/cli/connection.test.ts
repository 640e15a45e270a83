/** TLS, authentication and Unix sockets of the commands, by flag, variable and file. */
import { createPrivateKey } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { Peer, start } from '../../../lib/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { makeAuthority } from '../../support/certificates.ts'
import { NOT_UTF8, withMarkAndCrLf as saved } from '../../support/saved-text.ts'
import { Workplace } from './servers.ts'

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
  const file = (name: string, text: string | Buffer): string => {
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

  it('reads every text file with a byte order mark and CRLF', async () => {
    const own = authority.issue({ commonName: 'carol' })
    const key = createPrivateKey(own.key).export({ type: 'pkcs8', format: 'pem', cipher: 'aes128', passphrase: 'só' })
    const files = {
      TLS_CA: authority.cert,
      TLS_CERT: own.cert,
      TLS_KEY: `${key}`,
      TLS_PASSPHRASE_FILE: 'só\n',
      SASL_FILE: 'bob:pass word\n',
      AUTH_FILE: 'digest:zoë:x\n',
    }
    const paths = Object.entries(files).map(([name, text]) => [name, file(name, saved(text))] as const)
    const identities = [0, 'digest:zoë', 'sasl:bob', 'x509:CN=carol']
    const env = {
      ...Object.fromEntries(paths.map(([name, path]) => [`VIVARIUM_${name}`, path])),
      VIVARIUM_SERVER: '',
      VIVARIUM_CONNECT: `127.0.0.1:${port}`,
    }
    expect(await reported('whoami', { env })).to.include.members(identities)
    const flags = paths.map(([name, path]) => `--${name.toLowerCase().replaceAll('_', '-')} ${path}`)
    expect(await reported(`whoami -s 127.0.0.1:${port} ${flags.join(' ')}`)).to.include.members(identities)
    await using started = await start({ env, wait: true })
    expect((await started.whoAmI()).map(({ user }) => user)).to.include.members(['zoë', 'bob', 'CN=carol'])

    const [ca, cert, locked, passphrase] = paths.map(([, file]) => ({ file }))
    const clientPort = { port: 0, tls: { ca, cert, key: locked, passphrase } }
    const transport = tcp({ port: 0, tls: { ca: saved(authority.cert), cert: saved(own.cert), key: saved(own.key) } })
    await (await Peer.open({ id: 1, dataDir: ':memory:', clientPort })).close()
    await transport.close()

    expect(await reported('multi', { stdin: saved('create /text é\n') })).to.deep.equal([0, '/text'])
    const exported = saved((await place.run('export /text')).stdout)
    const { code, stderr } = await place.run('import - --to /copy --yes', { stdin: exported })
    expect(code, stderr).to.equal(0)
    const script = saved('get /copy\ndelete /text\ndelete /copy\n')
    expect(await reported('shell', { stdin: script })).to.deep.equal([0, 'é'])
  })

  it('says how to save a file that is not UTF-8', async () => {
    const wide = NOT_UTF8[0]![1]('create /wide\n')
    const pem = file('wide', NOT_UTF8[0]![1](authority.cert))
    for (const line of ['multi', 'shell', 'import -', `ls --tls-ca ${pem}`, `ls --tls-cert ${pem} --tls-key ${pem}`])
      expect((await reported(line, { stdin: wide })).join(), line).to.match(/^6[45],.*save (the|a PEM) file as UTF-8/)
    const { code, stderr } = await place.run('multi', { stdin: Buffer.from('create /a\ncreate /latin é', 'latin1') })
    expect([code, /line 2: not UTF-8/.test(stderr)]).to.deep.equal([65, true])
  })

  it('takes variables with line ends, as start() does, and VIVARIUM_CONNECT for a folder too', async () => {
    const env = {
      VIVARIUM_SERVER: '',
      VIVARIUM_CONNECT: `${place.server}\r`,
      VIVARIUM_SASL: 'bob:pass word\n',
      VIVARIUM_SESSION_TIMEOUT: '30000\r',
      VIVARIUM_READ_ONLY: '0\r',
    }
    expect(await reported('whoami', { env })).to.deep.equal([0, 'sasl:bob'])
    mkdirSync(join(place.folder, 'named'))
    file('named/a.json', '1')
    expect(await reported(`sync ${place.folder}/named /n --once`, { env })).to.deep.equal([0, '/n/a.json created'])
  })

  it('takes lines that end with a lone CR', async () => {
    const auth = file('mac', 'digest:a:x\rdigest:b:x\r')
    expect(await reported(`whoami --auth-file ${auth}`)).to.have.members([0, 'digest:a', 'digest:b'])
  })

  it('warns of a password in Windows-1252', async () => {
    const auth = file('ansi', Buffer.from('digest:a:pässword', 'latin1'))
    const { code, stderr } = await place.run(`whoami --auth-file ${auth}`)
    expect(code).to.equal(0)
    expect(stderr).to.include('--auth-file has bytes that are not UTF-8')
  })

  it('names an odd variable when it gets no session', async () => {
    const { code, stderr } = await place.run('whoami', { env: { VIVARIUM_SASL: '"bob:pass word"' } })
    expect([code, stderr.includes('VIVARIUM_SASL is in quotes')]).to.deep.equal([77, true])
  })

  it('keeps what only the command accepts, and its exit codes', async () => {
    const env = { VIVARIUM_AUTH: 'digest:a:x', VIVARIUM_AUTH_FILE: file('more', 'digest:b:x') }
    expect(await reported('whoami', { env })).to.have.members([0, 'digest:a', 'digest:b'])
    expect((await place.run('whoami', { env: { VIVARIUM_AUTH_FILE: join(place.folder, 'none') } })).code).to.equal(66)
    expect((await reported('whoami --tls-key key')).join()).to.match(/^64,.*--tls-key need each other/)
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
