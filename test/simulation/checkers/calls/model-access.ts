/**
 * Access checks written from the documentation, independent of core/tree/access.ts and the schemes of auth/.
 * It has only the schemes that acl-workload.ts uses. Addresses are compared as bit strings.
 */
import { type Acl, type Identities, type Identity, OPEN_ACL_UNSAFE } from '../../../../lib/model/tree/acl.ts'

export function mayDo(acl: Acl, identities: Identities, wanted: number): boolean {
  if (acl.length === 0 || identities.some(({ scheme }) => scheme === 'super')) return true
  return acl.some(({ perms, scheme, id }) => {
    if ((perms & wanted) === 0) return false
    return scheme === 'world' || identities.some(identity => identity.scheme === scheme && isMeant(id, identity))
  })
}

/** The ACL as it is stored. Undefined if it is invalid. */
export function stored(acl: Acl, identities: Identities): Acl | undefined {
  if (acl === OPEN_ACL_UNSAFE) return acl
  const texts = acl.map(entry => JSON.stringify([entry.perms, entry.scheme, entry.id]))
  const different = acl.filter((_, index) => texts.indexOf(texts[index]!) === index)
  const entries = different.flatMap(entry => {
    if (entry.scheme !== 'auth') return [entry]
    const proved = identities.filter(({ scheme }) => scheme === 'digest')
    return proved.length === 0
      ? [{ ...entry, scheme: 'nobody' }]
      : proved.map(({ scheme, id }) => ({ perms: entry.perms, scheme, id }))
  })
  const known = entries.every(({ scheme }) => ['world', 'digest', 'ip'].includes(scheme))
  return entries.length > 0 && known ? entries : undefined
}

/** The ACL as a client sees it. Without ADMIN, digests are masked. */
export function shown(acl: Acl, identities: Identities): Acl {
  if (mayDo(acl, identities, 16)) return acl
  return acl.map(entry => (entry.scheme === 'digest' ? { ...entry, id: entry.id.replace(/:.*/, ':x') } : entry))
}

function isMeant(id: string, identity: Identity): boolean {
  if (identity.scheme !== 'ip') return id === identity.id
  const [address, bits = '32'] = id.split('/')
  return bitsOf(identity.id).startsWith(bitsOf(address!).slice(0, Number(bits)))
}

function bitsOf(address: string): string {
  return address
    .split('.')
    .map(byte => Number(byte).toString(2).padStart(8, '0'))
    .join('')
}
