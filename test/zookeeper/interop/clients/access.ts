/** The three ways in which the user alice reaches an ensemble. */
import { digestOf } from '../../../../lib/platform/auth/digest.ts'
import { SHORT_LIVED_JVM } from '../java.ts'
import type { Ensemble } from '../servers/ensemble.ts'
import { secrets } from '../servers/secrets.ts'

export type Access = 'plain' | 'tls' | 'sasl'

/** The identity that alice then has in an ACL. */
export const IDENTITIES: Record<Access, { readonly scheme: string; readonly id: string }> = {
  plain: { scheme: 'digest', id: digestOf('alice:secret') },
  tls: { scheme: 'x509', id: 'CN=alice' },
  sasl: { scheme: 'sasl', id: 'alice' },
}

export function hostsOf(ensemble: Ensemble, access: Access): string {
  return access === 'tls' ? ensemble.secureHosts : ensemble.hosts
}

/** For zkCli and Curator. The user `untrusted` has a certificate of another authority, and a wrong password. */
export function jvmFlags(access: Access, user: 'alice' | 'untrusted' = 'alice'): string[] {
  const properties = {
    plain: [],
    tls: [
      'zookeeper.client.secure=true',
      'zookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty',
      `zookeeper.ssl.keyStore.location=${secrets(`${user}.pem`)}`,
      `zookeeper.ssl.trustStore.location=${secrets('ca.pem')}`,
    ],
    sasl: [`java.security.auth.login.config=${secrets(`${user}.jaas`)}`],
  }[access]
  return [...SHORT_LIVED_JVM, ...['file.encoding=UTF-8', ...properties].map(property => `-D${property}`)]
}
