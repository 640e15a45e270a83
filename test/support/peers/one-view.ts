import type { Client } from '../../../lib/client/client.ts'
import { internalsOf } from '../../../lib/client/session/client-internals.ts'

/** A recipe does its bookkeeping through its own view of a client. After this, the stubs of `zk` get those calls too. */
export function shareStubsWithRecipes(zk: Client<unknown>): void {
  Object.assign(internalsOf(zk), { withoutStoreWait: () => zk })
}
