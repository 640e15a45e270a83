import { expect } from 'chai'
import { memberOptions } from '../../../lib/start/peer-variables.ts'
import { Variables } from '../../../lib/start/variables.ts'
import { MemoryStore } from '../../../lib/store/memory-store.ts'

function member(env: Record<string, string>, store?: Variables['store']) {
  const variables = new Variables({ VIVARIUM_SECRET: 'sixteen bytes or more', ...env }, store)
  variables.checkMode()
  const options = memberOptions(variables, () => ['10.0.0.7'])
  variables.throwIfRefused()
  return { mode: variables.mode, ...options }
}

describe('VIVARIUM_STORE', () => {
  it('and a secret make a member in memory that may serve alone', () => {
    const { mode, peer, tcp } = member({ VIVARIUM_STORE: ' "kubernetes://shop"\r' })
    expect([mode, tcp.advertise]).to.deep.equal(['member', 'tcp://10.0.0.7:2888'])
    expect(peer).to.include({ store: 'kubernetes://shop', dataDir: ':memory:', bootstrap: 'single' })
    expect(peer).not.to.have.property('join')
  })

  it('keeps the rules of a first start beside VIVARIUM_JOIN', () => {
    const { peer } = member({ VIVARIUM_STORE: 's3://bucket/shop', VIVARIUM_JOIN: 'dns://shop:2888' })
    expect(peer.bootstrap).to.deep.equal({ expect: 3 })
  })

  it('keeps the session timeout after a crash only on request', () => {
    const keeps = (text: string) =>
      member({ VIVARIUM_STORE: 'kubernetes://shop', VIVARIUM_KEEP_SESSION_TIMEOUT: text }).peer.keepSessionTimeout
    expect(['', '0', '1'].map(keeps)).to.deep.equal([undefined, undefined, true])
    expect(() => keeps('yes')).to.throw('VIVARIUM_KEEP_SESSION_TIMEOUT must be 1, true, 0 or false')
  })

  it('lets a member with a disk leave at a stop', () => {
    const { peer } = member({ VIVARIUM_STORE: 's3://bucket/shop', VIVARIUM_DATA_DIR: '/data' })
    expect(peer.autopilot).to.include({ stay: 'temporary' })
  })

  it('gives the instances on one host any free port, unless one is named', () => {
    const envs = [{}, { VIVARIUM_PEER_PORT: '3000' }]
    const ports = envs.map(env => member({ VIVARIUM_STORE: 'file:///var/lib/shop', ...env }).tcp.port)
    expect(ports).to.deep.equal([0, 3000])
  })

  for (const [env, why] of [
    [{ VIVARIUM_STORE: '/var/lib/shop' }, 'VIVARIUM_STORE must be kubernetes://NAME'],
    [{ VIVARIUM_STORE: 's3://ada:hidden@bucket/shop' }, 'VIVARIUM_STORE must have no user and no password'],
    [{ VIVARIUM_STORE: 's3://bucket', VIVARIUM_STORE_LEASE_MS: '20s' }, 'VIVARIUM_STORE_LEASE_MS must be'],
    [{ VIVARIUM_JOIN: 'shop:2888', VIVARIUM_STORE_BACKUP_MS: '900' }, 'VIVARIUM_STORE_BACKUP_MS needs VIVARIUM_STORE'],
  ] as const)
    it(`is refused: ${why}`, () => {
      expect(() => member(env)).to.throw(why)
    })
})

describe('VIVARIUM_NODE', () => {
  const warningsOf = (env: Record<string, string>) => new Variables(env).warnings.join()

  it('names the node of a member with a store', () => {
    const env = { VIVARIUM_STORE: 's3://bucket/shop', VIVARIUM_NODE: ' "web-1"\r' }
    expect([member(env).peer.node, warningsOf(env)]).to.deep.equal(['web-1', ''])
  })

  it('stops no process in which it has no effect, as in release 0.5', () => {
    for (const [env, warning] of [
      [{ VIVARIUM_JOIN: 'shop:2888', VIVARIUM_DATA_DIR: '/data', VIVARIUM_NODE: 'web-1' }, 'without VIVARIUM_STORE'],
      [{ VIVARIUM_STORE: 's3://bucket/shop', VIVARIUM_NODE: 'n'.repeat(256) }, '255 characters'],
    ] as const) {
      expect(member(env).peer).not.to.have.property('node')
      expect(warningsOf(env)).to.include('VIVARIUM_NODE has no effect').and.include(warning)
    }
    for (const env of [{}, { VIVARIUM_CONNECT: 's3://bucket/shop' }]) {
      const variables = new Variables({ ...env, VIVARIUM_NODE: 'web-1' })
      variables.checkMode()
      expect(() => variables.throwIfRefused()).not.to.throw()
    }
  })
})

describe('the option peer.store of start', () => {
  it('makes a member, which takes the other variables of a store', () => {
    const { mode, peer } = member({ VIVARIUM_STORE_LEASE_MS: '20000' }, new MemoryStore().open())
    expect(mode).to.equal('member')
    expect(peer).to.include({ dataDir: ':memory:', bootstrap: 'single', storeLeaseMs: 20_000 })
  })

  it('has the defaults of the variable if it is a URL', () => {
    for (const url of ['file:///var/lib/shop', 's3://bucket/shop'])
      expect(member({}, url).tcp).to.deep.equal(member({ VIVARIUM_STORE: url }).tcp)
  })

  it('gets a warning if it overrides another VIVARIUM_STORE', () => {
    const warningsBeside = (store: string) => new Variables({ VIVARIUM_STORE: 's3://bucket/shop' }, store).warnings
    expect(warningsBeside('s3://bucket/old').join()).to.include('peer.store overrides VIVARIUM_STORE')
    expect(warningsBeside('s3://bucket/shop')).to.deep.equal([])
  })

  it('has no effect beside VIVARIUM_CONNECT', () => {
    const variables = new Variables({ VIVARIUM_CONNECT: 'shop:2181' }, 's3://bucket/shop')
    variables.checkMode()
    variables.throwIfRefused()
    expect(variables.mode).to.equal('remote')
  })
})

describe('VIVARIUM_SECRET', () => {
  it('gets a warning without its value if it names a file', () => {
    for (const VIVARIUM_SECRET of ['/run/secrets/not-mounted', './secrets/vivarium', 'package-lock.json']) {
      const warnings = new Variables({ VIVARIUM_SECRET }).warnings.join()
      expect(warnings).to.include('Use VIVARIUM_SECRET_FILE').and.not.include(VIVARIUM_SECRET)
    }
  })

  it('gets none for Base64 that begins with a slash', () => {
    expect(new Variables({ VIVARIUM_SECRET: '/k3J/x9Qw1+ZtY8uLm0PbA==' }).warnings).to.deep.equal([])
  })
})
