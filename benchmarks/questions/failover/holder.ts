/**
 * A client that holds a lease through a failover. The rule is the same for every product.
 * - The holder may rely on its lease for the timeout, counted from when it sent the last renewal that was confirmed.
 * - Past that it has to give up, because another client may have the lease. It still goes on renewing, to learn
 *   whether the servers have expired the lease.
 */
import { setTimeout } from 'node:timers/promises'
import { monotonicMs } from '../../machine.ts'

/** The default session timeout of vivarium. */
export const LEASE_TIMEOUT_MS = 10_000
/** More often than the products' own clients, so that a lease is nearly new at the fault. */
const RENEW_MS = 1000
const RETRY_MS = 20

export interface Lease {
  /** When the request for it was sent, in ms of the monotonic clock. */
  readonly requestedAt: number
  /** Asks the leader. Resolves with false if the lease has expired. Rejects without an answer. */
  renew(): Promise<boolean>
  release(): Promise<unknown>
}

export interface Losses {
  /** Also true if the lease has expired. */
  readonly givenUp: boolean
  readonly expired: boolean
}

export interface Clock {
  now(): number
  wait(ms: number): Promise<undefined>
}

const REAL_TIME: Clock = { now: monotonicMs, wait: ms => setTimeout(ms, undefined) }

/**
 * Resolves with the answer to the first renewal that is sent after the fault and is answered.
 * @param hasFailed whether the old leader has failed, so that only a new one can answer
 */
export async function hold(lease: Lease, hasFailed: () => boolean, { now, wait } = REAL_TIME): Promise<Losses> {
  let confirmedAt = lease.requestedAt
  let givenUp = false
  for (;;) {
    const [sentAt, isAfterFault] = [now(), hasFailed()]
    // etcd forwards a renewal to the old leader and waits for seconds. The next one must not wait for that.
    const isHeld = await Promise.race([lease.renew().catch(() => undefined), wait(RENEW_MS)])
    if (isHeld === false) return { givenUp: true, expired: true }
    givenUp ||= now() - confirmedAt >= LEASE_TIMEOUT_MS
    if (isHeld && isAfterFault) return { givenUp, expired: false }
    if (isHeld) confirmedAt = sentAt
    await wait(isHeld ? Math.max(0, sentAt + RENEW_MS - now()) : RETRY_MS)
  }
}
