/** The commands for access control: acl and whoami. */

import { command, PATH } from '../../command.ts'
import { serverFlags } from '../../server-flags.ts'
import { formatAclEntry, parseAcl, permissionsOf } from './acl-text.ts'
import { reader, readFlags } from './read.ts'
import { versionFlag } from './write.ts'

export const getAcl = command({
  name: 'acl',
  knownAs: ['getAcl'],
  summary: 'prints the ACL of a znode',
  operands: [PATH],
  flags: readFlags,
  examples: ['vivarium acl /config'],
  async run(call) {
    const path = call.operands[0]!
    const { acl, stat } = await (await reader(call)).getAcl(path, { signal: call.signal })
    const entries = acl.map(entry => ({ scheme: entry.scheme, id: entry.id, perms: permissionsOf(entry) }))
    call.out.result({ path, acl: entries, stat }, acl.map(formatAclEntry))
  },
})

export const setAcl = command({
  name: 'acl',
  writes: true,
  knownAs: ['setAcl'],
  summary: 'replaces the ACL of a znode',
  details: `An entry is SCHEME:ID:PERMISSIONS, with the letters of create, delete, read, write and admin.
auth::cdrwa stands for the identities of this session. The ID of digest is USER:HASH, not the password.`,
  operands: [PATH, { name: 'ACL', repeats: true }],
  flags: { version: { ...versionFlag.version, help: 'only if its ACL has this version (aversion)' }, ...serverFlags },
  examples: ['vivarium acl /config auth::cdrwa,world:anyone:r --auth-file alice.txt'],
  async run({ operands: [path, ...entries], flags: { version }, connect, out, signal }) {
    const acl = entries.flatMap(parseAcl)
    out.result({ path, stat: await (await connect()).setAcl(path!, acl, { version, signal }) })
  },
})

export const whoami = command({
  name: 'whoami',
  summary: 'prints the identities that the server sees',
  operands: [],
  flags: serverFlags,
  examples: ['vivarium whoami --tls-ca ca.pem --tls-cert me.pem --tls-key me.key'],
  async run({ connect, out, signal }) {
    const identities = await (await connect()).whoAmI({ signal })
    for (const { scheme, user } of identities) out.result({ scheme, user }, `${scheme}:${user}`)
  },
})
