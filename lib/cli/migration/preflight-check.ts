/**
 * Probes whether the target accepts each kind of znode in a plan: each ACL, a container, a TTL, the largest data.
 * Each probe is a multi whose last step must fail, so no znode changes and no watch fires.
 */

import { type CreateStepOptions, op } from '../../client/calls/transaction.js'
import { isTransient } from '../../client/channel/retry.js'
import type { Client } from '../../client/client.js'
import { ZooKeeperError } from '../../model/errors.js'
import { type Acl, CREATOR_ALL_ACL } from '../../model/tree/acl.js'
import type { EnsemblePlan, Write } from './ensemble-plan.js'
import { isGuarded, lifetimeOf, sizeOf } from './ensemble-writer.js'
import { pipelined } from './pipelined.js'

interface Probe extends CreateStepOptions {
  readonly what: string
  readonly bytes?: number
}

/** An upper bound on the overhead of a multi with a check over a plain create, excluding the path. */
const MULTI_BYTES = 48

/** Rejects with the code of the target's refusal, such as NO_AUTH, INVALID_ACL or UNIMPLEMENTED. */
export async function preflightCheck(
  zk: Client,
  { creates }: EnsemblePlan,
  signal: AbortSignal | undefined,
): Promise<void> {
  // The parent of the first new znode exists.
  const probePath = creates[0]?.path
  if (probePath === undefined) return
  const probe = async ({ what, bytes = 0, ...options }: Probe) => {
    try {
      await zk.multi([op.create(probePath, new Uint8Array(bytes), options), op.check(probePath, { version: 1 })])
    } catch (cause) {
      if (!(cause instanceof ZooKeeperError) || (isTransient(cause.code) && bytes === 0)) throw cause
      if (cause.index !== 1) throw new ZooKeeperError(cause.code, `the target refuses ${what}`, { cause })
    }
  }
  await probe({ what: `to create ${probePath}` })
  await pipelined(probesFor(creates), { signal }, probe)
  // Alone and last, because a server closes the connection after a request that is too large.
  const largest = creates.reduce((a, b) => (sizeOf(b) > sizeOf(a) ? b : a))
  const bytes = Math.max(0, sizeOf(largest) - MULTI_BYTES - Buffer.byteLength(probePath))
  await probe({
    what: `the ${sizeOf(largest)} bytes of ${largest.path}. A request holds at most 1 MB, or a lower jute.maxbuffer`,
    bytes,
  })
}

function probesFor(creates: readonly Write[]): Iterable<Probe> {
  const probes = new Map<Acl | string, Probe>()
  for (const { path, znode } of creates) {
    const { acl } = znode
    const { container, ttl } = lifetimeOf(znode)
    if (container) probes.set('container', { what: `the container ${path}`, container })
    if (ttl) probes.set('ttl', { what: `the TTL znode ${path}. Set extendedTypesEnabled=true`, ttl })
    if (probes.has(acl)) continue
    probes.set(acl, { what: `the ACL of ${path}. Add its scheme, or leave ACLs out with --no-acl`, acl })
    const what = `to guard ${path} during the import. Log in, for example with --auth digest:import:PASSWORD`
    if (isGuarded(acl)) probes.set('guard', { what, acl: CREATOR_ALL_ACL })
  }
  return probes.values()
}
