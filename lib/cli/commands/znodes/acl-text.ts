/** Parses and formats ACLs in zkCli's syntax: `world:anyone:r,digest:alice:HASH:cdrwa`. */
import { type Acl, type AclEntry, Permission } from '../../../model/tree/acl.ts'
import { refuse } from '../../command.ts'

const { CREATE, DELETE, READ, WRITE, ADMIN } = Permission
const letters = Object.entries({ c: CREATE, d: DELETE, r: READ, w: WRITE, a: ADMIN })
/** A Base64 hash of any `digestAlgorithm`: 16 bytes or more. */
const HASH = /^[A-Za-z\d+/]{22,}={0,2}$/

/** Entries end at a comma or a line feed after their permissions, so the id `CN=a,O=b` keeps its comma. */
export function parseAcl(text: string): Acl {
  return text
    .trim()
    .split(/(?<=:[a-z]{0,9})[,\r\n]\s*/i)
    .map(entry => {
      const [, scheme, id, given] =
        /^([\w-]+):((?:(?!,[\w-]+:).)*):([cdrwa]*)$/.exec(entry) ??
        refuse('each entry of an ACL is SCHEME:ID:PERMISSIONS, with permissions out of cdrwa, like world:anyone:r')
      if (scheme === 'digest') refusePassword(id!)
      const perms = letters.reduce((sum, [letter, bit]) => (given!.includes(letter) ? sum | bit : sum), 0)
      return { scheme: scheme!, id: id!, perms }
    })
}

/** `digest:alice:secret:r` would lock alice out, and show the password to each reader of the ACL. */
function refusePassword(id: string): void {
  const [user, hash] = id.split(':')
  if (hash === undefined || HASH.test(hash)) return
  const remedy = 'For a password, write auth::PERMISSIONS and add --auth digest:USER:PASSWORD'
  refuse(`no password matches the entry for digest:${user}, because it has no hash in Base64. ${remedy}`)
}

export function permissionsOf({ perms }: AclEntry): string {
  return letters.map(([letter, bit]) => (perms & bit ? letter : '')).join('')
}

export function formatAclEntry(entry: AclEntry): string {
  return `${entry.scheme}:${entry.id}:${permissionsOf(entry)}`
}
