/**
 * The security keys of zoo.cfg. Ignoring an unsupported one would admit clients or peers that ZooKeeper rejects,
 * so it is an error. The operator must remove the line to run without that protection.
 */
import { standardSchemes } from '../../platform/auth/authenticator.js'
import { JAAS_FILE } from './cfg-sasl.js'
import type { CfgValues } from './cfg-values.js'

export function checkClientSecurity(values: CfgValues): void {
  if (values.flag('DigestAuthenticationProvider.enabled') === false)
    values.errors.push('DigestAuthenticationProvider.enabled: every peer knows digest')
}

/** A client must authenticate by one of these schemes before its first request. Undefined if it need not. */
export function enforcedSchemes(values: CfgValues): readonly string[] | undefined {
  const listed = values.list('enforce.auth.schemes')
  const onlySasl = values.flag('sessionRequireClientSASLAuth') === true
  if (values.flag('enforce.auth.enabled') !== true && !onlySasl) return undefined
  const schemes = onlySasl ? ['sasl'] : listed
  if (schemes?.includes('sasl') && !values.raw(JAAS_FILE))
    values.errors.push(`SASL is required, but has no users; name the JAAS file by a line ${JAAS_FILE}=FILE`)
  if (schemes === undefined) values.errors.push('enforce.auth.schemes is missing')
  const known = standardSchemes().map(({ name }) => name)
  for (const scheme of schemes ?? [])
    if (!known.includes(scheme)) values.errors.push(`enforce.auth.schemes: there is no scheme ${scheme} here`)
  return schemes
}

/** `skipACL=yes` gets a warning, since the line is easily overlooked. */
export function skipsAcl(values: CfgValues): boolean | undefined {
  const skips = values.onlyOnBy('skipACL', 'yes')
  if (skips) values.warnings.push('skipACL: every client may do everything')
  return skips
}

/** Applies only to a peer that listens for other members. */
export function checkPeerSecurity(values: CfgValues, secretFile: string | undefined): void {
  if (values.strictFlag('sslQuorum') === true)
    values.errors.push(
      'sslQuorum: peers that are run from a file speak no TLS, and authenticate by vivarium.secretFile',
    )
  for (const key of ['quorum.auth.serverRequireSasl', 'quorum.auth.learnerRequireSasl'] as const)
    if (values.strictFlag(key) === true && secretFile === undefined)
      values.errors.push(`${key}: there is no SASL between peers; they authenticate by vivarium.secretFile`)
}
