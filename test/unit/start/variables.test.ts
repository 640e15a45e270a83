/** What `start` makes of the variables, before anything is opened. */
import { join } from 'node:path'
import { expect } from 'chai'
import { connectionFlags, connectionOf, variableOf } from '../../../lib/cli/server-flags.js'
import { loneOptions, memberOptions } from '../../../lib/start/peer-variables.js'
import { remoteOptions } from '../../../lib/start/remote-ensemble.js'
import { Variables } from '../../../lib/start/variables.js'
import { refused } from '../../support/refusal.js'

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
        autopilot: { voters: 3, stay: 'permanent' },
        recover: undefined,
        closeTimeoutMs: 10_000,
      },
    })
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
      autopilot: { voters: 3, stay: 'temporary' },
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
    [{ VIVARIUM_SECRET: SECRET }, 'VIVARIUM_JOIN is missing: only a member takes VIVARIUM_SECRET'],
    [{ ...MEMBER, ...REMOTE }, 'VIVARIUM_CONNECT starts no peer, and cannot be used with VIVARIUM_JOIN'],
    [{ ...MEMBER, VIVARIUM_SECRET_FILE: 'a' }, 'VIVARIUM_SECRET and VIVARIUM_SECRET_FILE are both set'],
    [{ ...MEMBER, VIVARIUM_SECRET: 'hidden' }, 'VIVARIUM_SECRET must have one or two lines of at least 16 bytes'],
    [{ ...MEMBER, VIVARIUM_JOIN: 'http://a:1' }, 'VIVARIUM_JOIN must be a list of HOST:PORT'],
    [{ ...MEMBER, VIVARIUM_JOIN: ',' }, 'VIVARIUM_JOIN must be a list of HOST:PORT'],
    [{ ...MEMBER, VIVARIUM_VOTERS: '4', VIVARIUM_INDEX: '1e1' }, 'VOTERS must be 3, 5 or 7', 'INDEX must be a whole'],
    [{ ...MEMBER, VIVARIUM_ADDRESS: '0.0.0.0' }, 'VIVARIUM_ADDRESS must be the IP address or name at which'],
    [{ ...MEMBER, VIVARIUM_RECOVER: 'yes' }, 'VIVARIUM_RECOVER must be the token'],
    [{ ...MEMBER, VIVARIUM_SASL: 'hidden' }, 'VIVARIUM_SASL must have one line, USER:PASSWORD'],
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
