/**
 * Reads the zoo.cfg keys for client SASL as the option `clientPort.sasl`.
 * Source: ServerCnxnFactory, SaslServerCallbackHandler.
 */
import type { ClientSaslOptions } from '../../platform/auth/client-tls.js'
import { readJaasUsers } from './cfg-jaas.js'
import type { CfgValues } from './cfg-values.js'
import { inFile } from './properties.js'

export const JAAS_FILE = 'java.security.auth.login.config'
const STANDARD_PROVIDER = /^org\.apache\.zookeeper\.server\.auth\.(SASL|X509|IP|Digest)AuthenticationProvider$/

/** Undefined without a JAAS file. @throws BAD_OPTIONS if that cannot be read */
export function readClientSasl(values: CfgValues, textIn: (file: string) => string): ClientSaslOptions | undefined {
  const file = values.text(JAAS_FILE)
  checkProviders(values, file !== undefined)
  if (file === undefined) return undefined
  const section = values.text('sasl.serverconfig') ?? 'Server'
  const text = textIn(file)
  const users = inFile(file, () => readJaasUsers(text, section))
  if (users.size === 0)
    values.errors.push(`${file} has no user_NAME="password" in a section ${section}; only DIGEST-MD5 is supported`)
  const superPassword = values.text('SASLAuthenticationProvider.superPassword')
  if (superPassword !== undefined && users.has('super')) users.set('super', superPassword)
  if (values.flag('allowSaslFailedClients') === true)
    values.warnings.push('allowSaslFailedClients: a client that fails SASL is always disconnected')
  const superUsers = [values.text('superUser') ?? '', ...numbered(values, 'superUser').map(([, user]) => user)]
  return { users, superUsers: superUsers.filter(user => user !== '') }
}

/** Every peer has the standard schemes, so their lines are not needed. */
function checkProviders(values: CfgValues, hasUsers: boolean): void {
  for (const [key, provider] of numbered(values, 'authProvider')) {
    const scheme = STANDARD_PROVIDER.exec(provider)?.[1]
    if (scheme === undefined) values.warnings.push(`authProvider.${key}: has no meaning here, ignored`)
    else if (scheme === 'SASL' && !hasUsers)
      values.warnings.push(`authProvider.${key}: SASL has no users; name the JAAS file by a line ${JAAS_FILE}=FILE`)
  }
}

function numbered(values: CfgValues, prefix: string): (readonly [string, string])[] {
  return [...values.of(prefix), ...values.of(`zookeeper.${prefix}`)]
}
