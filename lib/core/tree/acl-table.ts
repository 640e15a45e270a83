/**
 * Interns ACLs, since a million znodes mostly share a handful of lists.
 * - The table is a bounded cache. After an eviction equal lists may be two objects, which costs only memory.
 * - Returned lists are frozen. A list that was not frozen is copied, so its caller cannot change a znode's ACL.
 */
import { type Acl, OPEN_ACL_UNSAFE, READ_ACL_UNSAFE } from '../../model/tree/acl.js'

const KEPT_MAX = 4096

export class AclTable {
  readonly #byKey = new Map<string, Acl>()
  #last: Acl = OPEN_ACL_UNSAFE

  constructor() {
    this.#reset()
  }

  intern(acl: Acl): Acl {
    if (acl === OPEN_ACL_UNSAFE || acl === READ_ACL_UNSAFE || acl === this.#last) return acl
    const key = keyOf(acl)
    let interned = this.#byKey.get(key)
    if (interned === undefined) {
      if (this.#byKey.size >= KEPT_MAX) this.#reset()
      interned = isFrozen(acl)
        ? acl
        : Object.freeze(acl.map(({ perms, scheme, id }) => Object.freeze({ perms, scheme, id })))
      this.#byKey.set(key, interned)
    }
    this.#last = interned
    return interned
  }

  #reset(): void {
    this.#byKey.clear()
    for (const acl of [OPEN_ACL_UNSAFE, READ_ACL_UNSAFE]) this.#byKey.set(keyOf(acl), acl)
  }
}

function isFrozen(acl: Acl): boolean {
  return Object.isFrozen(acl) && acl.every(Object.isFrozen)
}

/** Each string has a length prefix, so no two lists have the same key. */
function keyOf(acl: Acl): string {
  let key = ''
  for (const { perms, scheme, id } of acl) key += `${perms},${scheme.length},${scheme}${id.length},${id}`
  return key
}
