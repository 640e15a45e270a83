/**
 * The ACL of a znode that is to be protected as an existing one is. ZooKeeper inherits nothing.
 * - An entry that may create there may also read, write and delete in the copy, because no recipe works with less.
 * - What the client cannot read, it cannot copy. Then a warning names the consequence and the remedy.
 */
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import { RateLimit } from '../../model/rate-limit.ts'
import { type Acl, type AclEntry, CREATOR_ALL_ACL, OPEN_ACL_UNSAFE, Permission } from '../../model/tree/acl.ts'
import { parentOf } from '../../model/tree/path.ts'
import type { Client } from '../client.ts'
import { type ClientInternals, internalsOf } from '../session/client-internals.ts'
import { except } from '../session/reply-error.ts'

type WhoAmI = () => ReturnType<Client['whoAmI']>

const USE = Permission.READ | Permission.WRITE | Permission.CREATE | Permission.DELETE
/** What a client without ADMIN sees in place of a password hash. */
const HIDDEN = ':x'
const WARNING_INTERVAL_MS = 3_600_000

/** For a missing znode: the client's default ACL, or else a copy of that of the nearest ancestor. */
export async function aclOfNearest(zk: Client, path: string, signal: AbortSignal): Promise<Acl> {
  const { acl } = internalsOf(zk)
  if (acl !== undefined || path === '/') return acl ?? OPEN_ACL_UNSAFE
  const parent = parentOf(path)
  const whoAmI = () => zk.whoAmI({ signal })
  try {
    return await inherited(zk, parent, (await except('NO_AUTH', zk.getAcl(parent, { signal })))?.acl, whoAmI)
  } catch (error) {
    if (!hasCode(error, 'NO_NODE')) throw error
    return aclOfNearest(zk, parent, signal)
  }
}

/** @param acl that of `path`. Undefined if the client may not read it. */
export function inherited(zk: Client<unknown>, path: string, acl: Acl | undefined, whoAmI: WhoAmI): Acl | Promise<Acl> {
  if (acl === undefined) return forUnreadable(zk, path, whoAmI)
  const copy = acl.map(entry => (mayCreate(entry) ? { ...entry, perms: entry.perms | USE } : entry))
  if (copy.some(isHidden)) return withoutHidden(zk, path, copy, whoAmI)
  return copy.length === 0 ? OPEN_ACL_UNSAFE : copy
}

/** Replaces the client's own hidden entries by `auth`, and drops those of other users. */
async function withoutHidden(zk: Client<unknown>, path: string, acl: Acl, whoAmI: WhoAmI): Promise<Acl> {
  const shown = acl.filter(entry => !isHidden(entry))
  if (shown.some(entry => entry.scheme === 'world' && mayCreate(entry))) return shown
  const hidden = acl.filter(isHidden)
  const creators = hidden.filter(entry => mayCreate(entry) && (entry.perms & Permission.ADMIN) === 0)
  // A server before 3.7 does not say who the client is. One of these entries lets it create.
  const users = (await identitiesOf(whoAmI))?.flatMap(({ scheme, user }) => (scheme === 'digest' ? user : []))
  const own = hidden.filter(entry => users?.includes(userOf(entry)) ?? entry === creators[0])
  const others = hidden.filter(entry => !own.includes(entry))
  const cause = `without ADMIN on ${path}, this client cannot copy the entries of ${others.map(userOf).join(', ')}`
  // These users probably share the recipe. An ACL without them would stop their processes.
  if (others.some(entry => creators.includes(entry))) throw unprotected(path, cause)
  const copy = [...shown, ...own.map(({ perms }) => ({ perms, scheme: 'auth', id: '' }))]
  // The client may not create here, and its create is refused with NO_AUTH.
  if (copy.length === 0) return OPEN_ACL_UNSAFE
  return others.length === 0 ? copy : warned(zk, path, cause, 'the other entries only', copy)
}

async function forUnreadable(zk: Client<unknown>, path: string, whoAmI: WhoAmI): Promise<Acl> {
  const cause = `this client may not read the ACL of ${path}`
  // An address does not authenticate, so `auth` would be an invalid ACL.
  if (!(await identitiesOf(whoAmI))?.some(({ scheme }) => scheme !== 'ip')) throw unprotected(path, cause)
  return warned(zk, path, cause, 'its own identities only', CREATOR_ALL_ACL)
}

function unprotected(path: string, cause: string): ZooKeeperError {
  const message = `a recipe cannot protect its znodes as ${path} is: ${cause}. Give the recipe or the client the option acl`
  return new ZooKeeperError('NO_AUTH', message, { path })
}

/** Undefined if the server does not know the request. */
function identitiesOf(whoAmI: WhoAmI) {
  return except('UNIMPLEMENTED', whoAmI())
}

const warnings = new WeakMap<ClientInternals, RateLimit<string>>()

/** Warns that the ACL differs from that of `path`, and returns it. */
function warned(zk: Client<unknown>, path: string, cause: string, openTo: string, acl: Acl): Acl {
  const internals = internalsOf(zk)
  const limit = warnings.getOrInsertComputed(internals, () => new RateLimit<string>(WARNING_INTERVAL_MS))
  if (limit.admit(internals.clock.now(), openTo) > 0)
    internals.warn(
      `Znodes that a recipe creates below ${path} are open to ${openTo}: ${cause}. ` +
        'Give the recipe or the client the option `acl`.',
      { path },
    )
  return acl
}

function mayCreate({ perms }: AclEntry): boolean {
  return (perms & Permission.CREATE) !== 0
}

function isHidden({ scheme, id }: AclEntry): boolean {
  return scheme === 'digest' && id.endsWith(HIDDEN)
}

function userOf({ id }: AclEntry): string {
  return id.slice(0, -HIDDEN.length)
}
