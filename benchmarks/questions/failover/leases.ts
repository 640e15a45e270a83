/** A lease in the terms of each product: a session with an ephemeral znode, or a lease of etcd with a key. */

import type { Contestant } from '../../contestants.ts'
import { ask } from '../../ensembles/etcd.ts'
import { create, Flag, sync } from '../../load/requests.ts'
import { Session, SessionExpired } from '../../load/session.ts'
import { monotonicMs } from '../../machine.ts'
import { LEASE_TIMEOUT_MS, type Lease } from './holder.ts'

/** The holder stays with this server. */
export function openLease(who: Contestant, host: string): Promise<Lease> {
  return who === 'etcd' ? etcdLease(host) : sessionLease(host)
}

/** A renewal is a `sync`, because a follower answers a ping without its leader. */
async function sessionLease(host: string): Promise<Lease> {
  const requestedAt = monotonicMs()
  let session = await Session.open(host, LEASE_TIMEOUT_MS)
  const { credentials } = session
  await session.call(create('/lease-', new Uint8Array(0), Flag.ephemeralSequential))
  return {
    requestedAt,
    async renew() {
      try {
        if (!session.isOpen) session = await Session.open(host, LEASE_TIMEOUT_MS, credentials)
      } catch (error) {
        if (error instanceof SessionExpired) return false
        throw error
      }
      await session.call(sync('/'))
      return true
    },
    release: () => session.close(),
  }
}

async function etcdLease(host: string): Promise<Lease> {
  const requestedAt = monotonicMs()
  const { ID } = (await ask(host, 'lease/grant', { TTL: LEASE_TIMEOUT_MS / 1000 })) as { readonly ID: string }
  await ask(host, 'kv/put', { key: btoa(`lease-${ID}`), lease: ID })
  return {
    requestedAt,
    async renew() {
      const answer = (await ask(host, 'lease/keepalive', { ID })) as { readonly result?: { readonly TTL?: string } }
      if (answer.result === undefined) throw new Error(JSON.stringify(answer))
      // The gateway leaves out a field that is 0.
      return Number(answer.result.TTL ?? 0) > 0
    },
    release: () => ask(host, 'lease/revoke', { ID }),
  }
}
