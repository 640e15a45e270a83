/**
 * The credentials of servers and clients, in a folder that lasts as long as this process.
 * - `ca.pem` is the authority of `server.pem` and `alice.pem`. `untrusted.pem` has another one.
 * - Those three hold a key and its certificate, as ZooKeeper's PEM key stores do.
 * - `server.jaas` has the users of SASL. `alice.jaas` has alice's password, and `untrusted.jaas` a wrong one.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Credentials, makeAuthority } from '../../../support/certificates.ts'
import { temporaryFolder } from '../../../support/temporary-folders.ts'

let folder: string | undefined

/** The path of one of the files, or without a name that of their folder. */
export function secrets(name = ''): string {
  folder ??= written()
  return join(folder, name)
}

function written(): string {
  const authority = makeAuthority()
  const keyStore = ({ key, cert }: Credentials) => key + cert
  const jaas = (section: string, options: string) =>
    `${section} {\n  org.apache.zookeeper.server.auth.DigestLoginModule required ${options};\n};\n`
  const files = {
    'ca.pem': authority.cert,
    'server.pem': keyStore(authority.issue({ commonName: 'server', names: ['ip:127.0.0.1', 'localhost'] })),
    'alice.pem': keyStore(authority.issue({ commonName: 'alice', names: ['ip:127.0.0.1'] })),
    'untrusted.pem': keyStore(makeAuthority().issue({ commonName: 'alice', names: ['ip:127.0.0.1'] })),
    // kazoo's own tests log in as jaasuser.
    'server.jaas': jaas('Server', 'user_alice="secret" user_jaasuser="jaas_password"'),
    'alice.jaas': jaas('Client', 'username="alice" password="secret"'),
    'untrusted.jaas': jaas('Client', 'username="alice" password="guessed"'),
  }
  const target = temporaryFolder()
  for (const [name, text] of Object.entries(files)) writeFileSync(join(target, name), text)
  return target
}
