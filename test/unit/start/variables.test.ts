/** What `start` makes of the variables, before anything is opened. */
import { homedir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'chai'
import { connectionFlags, connectionOf, variableOf } from '../../../lib/cli/server-flags.ts'
import { refuseIfAlone } from '../../../lib/start/alone.ts'
import { reachableHost } from '../../../lib/start/own-name.ts'
import { loneOptions, memberOptions } from '../../../lib/start/peer-variables.ts'
import { remoteOptions } from '../../../lib/start/remote-ensemble.ts'
import { Variables } from '../../../lib/start/variables.ts'
import { Heard, refused } from '../../support/refusal.ts'

type Env = Record<string, string>

const SECRET = 'sixteen bytes or more'
const MEMBER = { VIVARIUM_JOIN: '127.0.0.1:2888', VIVARIUM_SECRET: SECRET, VIVARIUM_DATA_DIR: '/data' }

function member(env: Env, addresses = ['10.0.0.7']) {
  const variables = new Variables({ ...MEMBER, ...env })
  const options = memberOptions(variables, () => addresses)
  variables.throwIfRefused()
  return options
}

describe('the variables of start', () => {
  it('set epochFromClock of a member and of a lone peer', () => {
    const off = { VIVARIUM_EPOCH_FROM_CLOCK: '0' }
    const all = [member({}).peer, member(off).peer, loneOptions(new Variables(off))]
    expect(all.map(({ epochFromClock }) => epochFromClock)).to.deep.equal([undefined, false, false])
    expect(() => member({ VIVARIUM_EPOCH_FROM_CLOCK: 'no' })).to.throw('VIVARIUM_EPOCH_FROM_CLOCK must be')
  })

  it('give a lone peer in memory if none is set, or if they are empty', () => {
    const variables = new Variables({ VIVARIUM_JOIN: '', VIVARIUM_CONNECT: ' ', VIVARIUM_DATA_DIR: undefined })
    expect([variables.mode, loneOptions(variables)]).to.deep.equal(['lone', { id: 1, dataDir: ':memory:' }])
  })

  it('count also behind the byte order mark that `node --env-file` leaves before the first name', () => {
    expect(new Variables({ '\ufeffVIVARIUM_CONNECT': 'zk:2181' }).mode).to.equal('remote')
    expect(new Variables({ '\ufeffVIVARIUM_ZONE': 'file', VIVARIUM_ZONE: 'shell' }).text('VIVARIUM_ZONE')).to.equal(
      'shell',
    )
  })

  it('count also behind what else `node --env-file` leaves in a name', () => {
    const names = [
      '  \nVIVARIUM_CONNECT',
      '\tVIVARIUM_CONNECT',
      'DEBUG\r\nVIVARIUM_CONNECT',
      ' export VIVARIUM_CONNECT ',
    ]
    for (const name of names) expect(new Variables({ [name]: 'zk:2181' }).mode, name).to.equal('remote')
    expect(new Variables({ ' \n# VIVARIUM_CONNECT': 'zk:2181' })).to.deep.include({ mode: 'lone', warnings: [] })
  })

  it('only warn of such a name where a fleet runs without that variable', () => {
    const variables = new Variables({ ...MEMBER, '\tVIVARIUM_ENSEMBLE': 'shop' })
    expect(variables.has('VIVARIUM_ENSEMBLE')).to.equal(false)
    expect(variables.warnings.join()).to.include('VIVARIUM_ENSEMBLE has no effect')
  })

  it('mean the same in quotes, with blanks, a carriage return or a byte order mark', () => {
    const env = {
      ...MEMBER,
      VIVARIUM_VOTERS: '5',
      VIVARIUM_ADDRESS: 'a',
      VIVARIUM_BOOTSTRAP: '0',
      NODE_APP_INSTANCE: '1',
    }
    for (const form of ['"…"', "'…'", ' "…"\r', '\ufeff… ']) {
      const written = Object.fromEntries(Object.entries(env).map(([name, text]) => [name, form.replace('…', text)]))
      expect(member({ ...written, VIVARIUM_SECRET: `${SECRET}\r` }), form).to.deep.equal(member(env))
    }
    expect(new Variables({ VIVARIUM_SASL: '\ufeffada:a\r' }).login()).to.deep.equal({ username: 'ada', password: 'a' })
    const empty = new Variables({ VIVARIUM_JOIN: '""', VIVARIUM_SECRET: "''" })
    expect([empty.mode, empty.has('VIVARIUM_SECRET')]).to.deep.equal(['lone', false])
  })

  it('name the directory that a shell would name', () => {
    const given = ['~/data', '"~"', '":memory:"', ':MEMORY:', 'a~b']
    const read = given.map(VIVARIUM_DATA_DIR => loneOptions(new Variables({ VIVARIUM_DATA_DIR })).dataDir)
    expect(read).to.deep.equal([`${homedir()}/data`, homedir(), ':memory:', ':memory:', 'a~b'])
  })

  it('keep, with a warning that does not show it, a value that a running fleet may depend on', () => {
    // biome-ignore lint/suspicious/noTemplateCurlyInString: the text of an env file
    const placeholders = ['${HIDDEN}', '${HIDDEN:-a}', '$(cat HIDDEN)', '$HIDDEN', '%HIDDEN%', '{{ HIDDEN }}']
    const values = {
      VIVARIUM_SECRET: ['"HIDDEN"', ...placeholders],
      VIVARIUM_SASL: ["'ada:HIDDEN'", ...placeholders.map(each => `ada:${each}`)],
      VIVARIUM_ENSEMBLE: ['"HIDDEN"', ...placeholders],
    }
    for (const [name, all] of Object.entries(values))
      for (const value of all) {
        const variables = new Variables({ [name]: value })
        expect(variables.text(name as keyof typeof values)).to.equal(value)
        expect(variables.warnings.join(), value).to.include(name).and.not.include('HIDDEN')
      }
    for (const VIVARIUM_DATA_DIR of [
      '"/HIDDEN',
      '/HIDDEN # a',
      '/a;',
      'memory',
      ...placeholders.map(each => `${each}/a`),
    ])
      expect(() => new Variables({ VIVARIUM_DATA_DIR }).throwIfRefused()).to.throw('does not look like a path')
    expect(new Variables({ VIVARIUM_SASL: 'ada:pa$SWORD%A%', npm_config_x: '$A' }).warnings).to.deep.equal([])
  })

  it('take a name in NODE_APP_INSTANCE for no instance', () => {
    for (const NODE_APP_INSTANCE of ['eu', '-1', '1.5', '20240101'])
      expect(member({ NODE_APP_INSTANCE })).to.deep.equal(member({}))
  })

  it("open the operator's port on loopback, unless one names the port or the interface", () => {
    const hostOf = (env: Env) =>
      (
        member({ VIVARIUM_ADDRESS: '192.0.2.1', VIVARIUM_SASL: 'ada:secret', ...env }).peer.clientPort as {
          host: string
        }
      ).host
    expect([{}, { VIVARIUM_CLIENT_PORT: '2181' }, { VIVARIUM_LISTEN: '::' }].map(hostOf)).to.deep.equal([
      '127.0.0.1',
      '192.0.2.1',
      '::',
    ])
  })

  it("refuse a placeholder as the operator's password", () => {
    const variables = new Variables({ ...MEMBER, VIVARIUM_SASL: 'ada:$PASSWORD' })
    memberOptions(variables, () => ['192.0.2.1'])
    expect(() => variables.throwIfRefused()).to.throw('the password in VIVARIUM_SASL is a placeholder')
  })

  it('tell a member never to bootstrap', () => {
    expect(member({ VIVARIUM_BOOTSTRAP: '0' }).peer).to.not.have.property('bootstrap')
    expect(member({ VIVARIUM_BOOTSTRAP: '1' }).peer.bootstrap).to.deep.equal({ expect: 3 })
  })

  it('refuse a process that is alone by mistake, and name the lines that allow it', () => {
    const refusalOf = (env: Env): string | undefined => {
      const variables = new Variables(env)
      refuseIfAlone(variables, env)
      try {
        return void variables.throwIfRefused()
      } catch (error) {
        return (error as Error).message
      }
    }
    const mistakes: Env[] = [
      { NODE_ENV: '"production"' },
      { KUBERNETES_SERVICE_HOST: '127.0.0.1', VIVARIUM_DATA_DIR: '/data' },
      { DYNO: 'web.1' },
      { NODE_APP_INSTANCE: '1' },
      { NODE_APP_INSTANCE: '0', pm_id: '0', instances: '2' },
      { VIVARIUM_DATA_DIR: '/data', '\tVIVARIUM_CONNECT': 'a:1' },
      ...['VIVARIUM_JION', 'VIVARUM_JOIN', 'vivarium_connect', 'VIVARIUM_PEERS', 'VIVARIUM_JOIN: a\nVIVARIUM-JOIN'].map(
        name => ({ [name]: 'a:1' }),
      ),
    ]
    for (const env of mistakes) {
      const lines = /only instance, set (.*)/.exec(refusalOf(env)!)![1]!.split(' and ')
      const added = Object.fromEntries(lines.map(line => line.split('=')))
      expect({ ...env, ...added }).to.include.keys('VIVARIUM_DATA_DIR', 'VIVARIUM_ALONE')
      expect(refusalOf({ ...env, ...added }), JSON.stringify(env)).to.equal(undefined)
    }
    expect(refusalOf({ NODE_ENV: 'production', VIVARIUM_ALONE: '1' })).to.match(/set VIVARIUM_DATA_DIR=\S+$/)
    const sound: Env[] = [
      {},
      { NODE_ENV: 'production', VIVARIUM_DATA_DIR: '/data' },
      { VIVARIUM_VERSION: '1' },
      { NODE_APP_INSTANCE: '0', pm_id: '0', instances: '1' },
      { VIVARIUM_LOGLEVEL: 'info' },
    ]
    expect(sound.filter(refusalOf)).to.deep.equal([])
  })

  it('let a member listen everywhere if its name is loopback only on its own machine', async () => {
    const hosts = new Map(Object.entries({ own: '127.0.1.1', near: '127.0.0.2', far: '192.0.2.2', real: '192.0.2.1' }))
    const outcome = async (VIVARIUM_ADDRESS: string, VIVARIUM_JOIN: string, more = {}) => {
      const logger = new Heard()
      const resolve = async (host: string) => (host === 'unknown' ? [] : [hosts.get(host) ?? host])
      const host = await reachableHost(new Variables({ VIVARIUM_ADDRESS, VIVARIUM_JOIN, ...more }), logger, resolve)
      return `${host} ${logger.lines.length}`
    }
    expect(await outcome('own', 'own:1,far:1')).to.equal(':: 1')
    expect(await outcome('own', 'dns://unknown:1')).to.equal(':: 1')
    expect(await outcome('127.0.1.1', 'far:1')).to.equal('undefined 1')
    expect(await outcome('own', 'own:1,near:1')).to.equal('undefined 0')
    expect(await outcome('real', 'far:1')).to.equal('undefined 0')
    expect(await outcome('own', 'far:1', { VIVARIUM_LISTEN: '192.0.2.1' })).to.equal('undefined 0')
  })

  it('open no port at a lone peer for a password that is meant for the command', () => {
    expect(loneOptions(new Variables({ VIVARIUM_SASL: 'ada:secret' }))).to.not.have.property('clientPort')
  })

  it('give a member with autopilot for seeds, a secret and a directory', () => {
    expect(member({ VIVARIUM_JOIN: 'dns://peers:7000' })).to.deep.equal({
      tcp: { host: '10.0.0.7', port: 7000, advertise: 'tcp://10.0.0.7:7000', secret: [SECRET] },
      peer: {
        dataDir: '/data',
        join: ['dns://peers:7000'],
        bootstrap: { expect: 3 },
        autopilot: { stay: 'permanent' },
        recover: undefined,
        closeTimeoutMs: 10_000,
      },
    })
  })

  it('let one instance begin with VIVARIUM_VOTERS=1', () => {
    const { peer } = member({ VIVARIUM_VOTERS: '1' })
    expect(peer).to.deep.include({ bootstrap: 'single', autopilot: { voters: 1, stay: 'permanent' } })
  })

  it('set every option of a member', () => {
    const env = {
      VIVARIUM_JOIN: ' a:1, tcp://b:2,srv://c, ',
      VIVARIUM_SECRET: '',
      VIVARIUM_SECRET_FILE: '/run/secret',
      VIVARIUM_ENSEMBLE: 'shop',
      VIVARIUM_ADDRESS: 'fd00::1',
      VIVARIUM_LISTEN: '::',
      VIVARIUM_PEER_PORT: '3000',
      VIVARIUM_VOTERS: '5',
      VIVARIUM_INDEX: '5',
      VIVARIUM_ZONE: 'north',
      VIVARIUM_REPLACE_AFTER_MS: '5000',
      VIVARIUM_RECOVER: 'backup',
      VIVARIUM_SASL: 'ada:a:b',
    }
    expect(member(env)).to.deep.equal({
      tcp: { host: '::', port: 3000, advertise: 'tcp://[fd00::1]:3000', secretFile: '/run/secret' },
      peer: {
        ensemble: 'shop',
        dataDir: '/data',
        join: ['tcp://a:1', 'tcp://b:2', 'srv://c'],
        bootstrap: { expect: 5 },
        autopilot: { voters: 5, stay: 'temporary', replaceAfterMs: 5000 },
        zone: 'north',
        recover: 'backup',
        closeTimeoutMs: 10_000,
        clientPort: { host: '::', port: 2181, sasl: { users: { ada: 'a:b' }, superUsers: ['ada'] } },
        enforceAuthSchemes: ['sasl'],
      },
    })
  })

  it('make the first voters with a directory permanent', () => {
    const envs = [{ VIVARIUM_INDEX: '2' }, { VIVARIUM_INDEX: '3' }, { VIVARIUM_DATA_DIR: ':memory:' }]
    const stays = envs.map(env => (member(env).peer.autopilot as { stay: string }).stay)
    expect(stays).to.deep.equal(['permanent', 'temporary', 'temporary'])
  })

  it('give each instance of PM2 its own ports and directory', () => {
    const { tcp, peer } = member({ NODE_APP_INSTANCE: '3', VIVARIUM_CLIENT_PORT: '4000' })
    expect(tcp.advertise).to.equal('tcp://127.0.0.1:2891')
    expect(peer).to.deep.include({
      dataDir: join('/data', '3'),
      clientPort: { host: '127.0.0.1', port: 4003 },
      autopilot: { stay: 'temporary' },
    })
  })

  it("take the machine's address only if there is no choice", () => {
    const hostOf = (seeds: string, ...addresses: string[]) => member({ VIVARIUM_JOIN: seeds }, addresses).tcp.host
    expect(hostOf('localhost:1,127.0.0.1:2', '10.0.0.7')).to.equal('127.0.0.1')
    expect(hostOf('a:1', 'fd00::1', '10.0.0.7')).to.equal('10.0.0.7')
    expect(hostOf('a:1', 'fd00::1')).to.equal('fd00::1')
    expect(hostOf('10.0.0.6:1,10.0.0.7:1', '172.17.0.1', '10.0.0.7')).to.equal('10.0.0.7')
    expect(() => hostOf('a:1', '172.17.0.1', '10.0.0.7')).to.throw('has the addresses 172.17.0.1, 10.0.0.7')
    expect(() => hostOf('a:1')).to.throw('VIVARIUM_ADDRESS is missing, and this machine has no address')
  })

  it('mean for a remote ensemble what they mean for the command', () => {
    const env = {
      VIVARIUM_CONNECT: 'a,b/app',
      VIVARIUM_READ_ONLY: '1',
      VIVARIUM_TLS_SERVERNAME: 'zk',
      VIVARIUM_TLS_PASSPHRASE: ' open ',
      VIVARIUM_AUTH: 'digest:ada:one\r\ndigest:bob:two\n',
      VIVARIUM_SASL: 'ada:three',
    }
    const { server, options } = connectionOf({}, env)
    const { readOnly, tls, auth, sasl } = options
    expect(remoteOptions(new Variables(env))).to.deep.equal({ servers: server, options: { readOnly, tls, auth, sasl } })
  })

  it('name an unknown variable, and the one that it resembles', () => {
    const env = { VIVARIUM_JION: 'a', VIVARIUM_DATADIR: 'a', VIVARIUM_MINE: 'a', OTHER: 'a' }
    expect(new Variables(env).unknown).to.deep.equal([
      { name: 'VIVARIUM_DATADIR', meant: 'VIVARIUM_DATA_DIR' },
      { name: 'VIVARIUM_JION', meant: 'VIVARIUM_JOIN' },
      { name: 'VIVARIUM_MINE', meant: undefined },
    ])
  })

  it('know those of the command, and ignore those that Kubernetes sets for a service', () => {
    const variables = new Variables({
      ...Object.fromEntries(Object.keys(connectionFlags).map(flag => [variableOf(flag), '1'])),
      VIVARIUM_SERVICE_HOST: '10.0.0.1',
      VIVARIUM_PORT_2181_TCP_ADDR: '10.0.0.1',
      VIVARIUM_CLIENT_PORT: 'tcp://10.0.0.1:2181',
    })
    expect([variables.unknown, variables.has('VIVARIUM_CLIENT_PORT')]).to.deep.equal([[], false])
  })

  const REMOTE = { VIVARIUM_CONNECT: '127.0.0.1:1' }
  const wrong: readonly (readonly [Env, ...messages: string[]])[] = [
    [{ VIVARIUM_JOIN: '127.0.0.1:1' }, 'VIVARIUM_DATA_DIR is missing', 'VIVARIUM_SECRET is missing'],
    [{ VIVARIUM_SECRET: SECRET }, 'VIVARIUM_STORE or VIVARIUM_JOIN is missing: only a fleet takes VIVARIUM_SECRET'],
    [{ ...MEMBER, ...REMOTE }, 'VIVARIUM_CONNECT starts no peer, and cannot be used with VIVARIUM_JOIN'],
    [{ ...MEMBER, VIVARIUM_SECRET_FILE: 'a' }, 'VIVARIUM_SECRET and VIVARIUM_SECRET_FILE are both set'],
    [{ ...MEMBER, VIVARIUM_SECRET: 'hidden' }, 'VIVARIUM_SECRET must have one or two lines of at least 16 bytes'],
    [{ ...MEMBER, VIVARIUM_JOIN: 'http://a:1' }, 'VIVARIUM_JOIN must be a list of HOST:PORT'],
    [{ ...MEMBER, VIVARIUM_JOIN: ',' }, 'VIVARIUM_JOIN must be a list of HOST:PORT'],
    [
      { ...MEMBER, VIVARIUM_VOTERS: '4', VIVARIUM_INDEX: '1e1' },
      'VOTERS must be 1, 3, 5 or 7',
      'INDEX must be a whole',
    ],
    [{ ...MEMBER, VIVARIUM_ADDRESS: '0.0.0.0' }, 'VIVARIUM_ADDRESS must be the IP address or name at which'],
    [{ ...MEMBER, VIVARIUM_RECOVER: 'yes' }, 'VIVARIUM_RECOVER must be the token'],
    [{ ...MEMBER, VIVARIUM_SASL: 'hidden' }, 'VIVARIUM_SASL must have one line, USER:PASSWORD'],
    [{ ...MEMBER, VIVARIUM_SASL: 'ada:{{ hidden }}' }, 'the password in VIVARIUM_SASL is a placeholder'],
    [{ VIVARIUM_LISTEN: '0.0.0.0', VIVARIUM_CLIENT_PORT: '1', VIVARIUM_SASL: 'ada:/run/hidden' }, 'the name of a file'],
    [{ VIVARIUM_LISTEN: '0.0.0.0', VIVARIUM_CLIENT_PORT: '1' }, 'VIVARIUM_CLIENT_PORT needs VIVARIUM_SASL_FILE'],
    [{ VIVARIUM_CONNECT: 'zk://ada:hidden@a' }, 'VIVARIUM_CONNECT: ', 'not a URL'],
    [{ ...REMOTE, VIVARIUM_AUTH: 'hidden', VIVARIUM_TLS: 'yes' }, 'VIVARIUM_AUTH must have', 'VIVARIUM_TLS must be'],
  ]
  for (const [env, ...messages] of wrong)
    it(`are refused with one error that shows no secret: ${messages.join(', ')}`, async () => {
      const variables = new Variables(env)
      variables.checkMode()
      const read = { lone: loneOptions, member: memberOptions, remote: remoteOptions }[variables.mode]
      read(variables)
      const { message } = await refused(() => variables.throwIfRefused(), 'BAD_OPTIONS')
      for (const part of messages) expect(message).to.include(part)
      expect(message).to.not.include('hidden').and.not.include(SECRET)
    })
})
