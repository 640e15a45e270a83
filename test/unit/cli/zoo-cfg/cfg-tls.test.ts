/** The keys of zoo.cfg for TLS, SASL and the Unix socket, and the JAAS file. */
import { expect } from 'chai'
import { readJaasUsers } from '../../../../lib/cli/zoo-cfg/cfg-sasl.ts'
import { readZooCfg } from '../../../../lib/cli/zoo-cfg/zoo-cfg.ts'
import { resolvePeerOptions } from '../../../../lib/host/options/peer-options.ts'

const JAAS = String.raw`
/* user_old="gone"; */
Client { org.apache.zookeeper.server.auth.DigestLoginModule required user_client="no"; };

Server { // the users
  org.apache.zookeeper.server.auth.DigestLoginModule REQUIRED
    user_super="a//b;}" user_web-1.a = "q\"\\\t\101" debug=true;
  Other optional user_bare=word;
};`.replaceAll('\n', '\r\n')
const SECURE = ['secureClientPort=2281', 'ssl.keyStore.location=k.p12', 'zookeeper.ssl.trustStore.location=t.p12']
const WITH_USERS = ['clientPort=2181', 'java.security.auth.login.config=jaas.conf']

function read(...lines: string[]) {
  const { options, warnings } = readZooCfg(
    ['dataDir=:memory:', ...lines].join('\n'),
    () => undefined,
    () => JAAS,
  )
  const { clientPort, enforceAuthSchemes } = resolvePeerOptions({ id: 1, dataDir: ':memory:', ...options })
  return { ...clientPort, enforceAuthSchemes, warnings }
}

describe('zoo.cfg: TLS for clients', () => {
  it('reads a secure port alone, with its stores', () => {
    const { port, tls, warnings } = read(
      ...SECURE,
      'serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory',
      'ssl.keyStore.password=one',
      'ssl.keyStore.type=pkcs12',
      'ssl.trustStore.password=unused',
      'ssl.trustStore.passwordPath=two',
    )
    expect([port, warnings]).to.deep.equal([undefined, []])
    expect(tls).to.deep.include({ port: 2281, host: '::', clientAuth: 'need', portUnification: false, reloadMs: 1000 })
    expect(tls).to.deep.include({
      pfx: { file: 'k.p12' },
      passphrase: 'one',
      ca: { file: 't.p12' },
      caPassphrase: { file: 'two' },
    })
  })

  it('leaves clientPort plain unless it is unified', () => {
    const lines = ['clientPort=2181', ...SECURE.slice(1), 'ssl.clientAuth=WANT', 'client.certReload=false']
    expect(read(...lines).tls).to.equal(undefined)
    expect(read(...lines).warnings[0]).to.include('no port speaks TLS')
    expect(read(...lines, 'client.portUnification=true').tls).to.include({
      portUnification: true,
      clientAuth: 'want',
      reloadMs: 0,
    })
  })

  it("translates Java's protocols and cipher suites", () => {
    const suites =
      'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_RSA_WITH_AES_256_CBC_SHA,TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256'
    const { tls, warnings } = read(...SECURE, `ssl.ciphersuites=${suites},ODD`)
    expect(tls).to.include({
      maxVersion: 'TLSv1.2',
      ciphers: 'ECDHE-RSA-AES128-GCM-SHA256:AES256-SHA:ECDHE-ECDSA-CHACHA20-POLY1305',
    })
    expect(warnings).to.deep.equal(['ssl.ciphersuites: Node.js does not have ODD'])
    for (const line of ['ssl.enabledProtocols=TLSv1.3', 'ssl.ciphersuites=TLS_AES_256_GCM_SHA384'])
      expect(read(...SECURE, line).tls).to.include({ minVersion: 'TLSv1.3' })
  })

  for (const line of [
    'ssl.crl=true',
    'ssl.ocsp=true',
    'ssl.clientHostnameVerification=true',
    'ssl.authProvider=own',
    'ssl.clientAuth=yes',
    'ssl.enabledProtocols=TLSv1.1',
    'ssl.keyStore.type=BCFKS',
    'ssl.trustStore.location=',
    'vivarium.crlFile=',
    'vivarium.clientSocketMode=rw',
  ])
    it(`refuses ${line}`, () => {
      expect(() => read(...SECURE, line)).to.throw(line.split('=')[0])
    })

  it('refuses TLS that cannot be as the file says, also beside a plain port', () => {
    expect(() => read('clientPort=2181', ...SECURE, 'ssl.ocsp=true')).to.throw('ssl.ocsp')
  })

  it('reads a Unix socket alone', () => {
    expect(read('vivarium.clientSocket=/run/a.sock', 'vivarium.clientSocketMode=0660')).to.include({
      port: undefined,
      path: '/run/a.sock',
      pathMode: 0o660,
    })
  })
})

describe('zoo.cfg: SASL', () => {
  const provider = 'authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider'

  it('takes the users from the section Server of the JAAS file', () => {
    const found = read(
      ...WITH_USERS,
      provider,
      'sessionRequireClientSASLAuth=true',
      'superUser=a',
      'zookeeper.superUser.1=b',
    )
    expect(Object.fromEntries(found.sasl!.users)).to.deep.equal({ super: 'a//b;}', 'web-1.a': 'q"\\\tA', bare: 'word' })
    expect([found.sasl!.superUsers, found.enforceAuthSchemes, found.warnings]).to.deep.equal([['a', 'b'], ['sasl'], []])
  })

  it('says where users are missing', () => {
    expect(() => read(...WITH_USERS, 'sasl.serverconfig=Other')).to.throw('jaas.conf has no user_NAME')
    expect(read('clientPort=2181', provider).warnings[0]).to.include('name the JAAS file')
  })

  for (const rest of [
    'user_a="secret" };',
    'user_a="secret',
    'user_a="secret"; }',
    `user_a="\${secret}"; };`,
    '/* secret',
  ])
    it(`names the line of a mistake, and not its content: ${rest}`, () => {
      expect(() => readJaasUsers(`Server { M required\n${rest}`, 'Server')).to.throw(
        /^BAD_OPTIONS: line 2: (?!.*secret)/,
      )
    })
})
