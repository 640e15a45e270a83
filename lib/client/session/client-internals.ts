/**
 * What the recipes and mirrors need of a client beyond its public API: its clock, its randomness, the logger, and how
 * long its session is held.
 */
import { ZooKeeperError } from '../../model/errors.js'
import type { ClientClock } from '../../platform/clock.js'
import type { ClientRandom } from '../channel/retry.js'
import type { Client } from '../client.js'

/** One session of a client. Another one has another object. */
export interface HeldSession {
  /** As in `stat.ephemeralOwner`. */
  readonly id: bigint
  readonly timeoutMs: number
  /**
   * On the client's clock, in ms. Before it the ensemble ends the session for nobody but its owner, if the monotonic
   * clocks of the members drift by less than 1 %. It moves on while the session lives, and is in the past once the
   * session has ended. Reading it costs no more than a look-up.
   */
  readonly heldUntil: number
  /**
   * Calls back once, when this session has ended: SESSION_EXPIRED, CLOSED as soon as the application closes the client,
   * or AUTH_FAILED. If it has ended already, calls back in a microtask. `listener` must not throw.
   * Returns a function that stops listening.
   */
  onEnd(listener: (error: ZooKeeperError) => void): () => void
}

export interface SessionWait {
  readonly signal?: AbortSignal | undefined
  /** On the client's clock, in ms. @default none */
  readonly deadline?: number | undefined
}

/** Why a lease was lost: its session ended, its time ran out, its znode was deleted, or it cannot be watched. */
export type LeaseLoss = 'session' | 'deadline' | 'deleted' | 'unwatched'

export interface ClientPorts {
  readonly clock: ClientClock
  readonly random: ClientRandom
  /** Tells the operator, by the logger of the peer. */
  warn(message: string, fields: Readonly<Record<string, unknown>>): void
  /** Counts a lost lease. The peer that has opened the client sets it. */
  leaseLost?: (reason: LeaseLoss) => void
  /** The present session. Undefined while the client has none: it renews it, or has ended. */
  readonly session: HeldSession | undefined
  /**
   * Resolves with the present session, or else with the next one. Rejects with ABORTED by the signal, with
   * CONNECTION_LOSS at the deadline, and with the client's end.
   */
  nextSession(wait: SessionWait): Promise<HeldSession>
}

/** A registered symbol, because the recipes and the client may come from two copies of this package. */
const PORTS = Symbol.for('vivarium.Client.ports')

/** Called for every client, and for every view of one. */
export function offerPorts(client: object, ports: ClientPorts): void {
  Object.defineProperty(client, PORTS, { value: ports })
}

/**
 * The ports of a client. Rejects anything else with BAD_ARGUMENTS.
 *
 * @example const { session, clock } = portsOf(zk)
 */
// biome-ignore lint/suspicious/noExplicitAny: the type of a client's values does not matter here
export function portsOf(client: Client<any>): ClientPorts {
  const ports = (client as { readonly [PORTS]?: ClientPorts } | null | undefined)?.[PORTS]
  if (ports === undefined)
    throw new ZooKeeperError(
      'BAD_ARGUMENTS',
      'a recipe needs a client, as does settings(): take one from peer.client() or connect()',
    )
  return ports
}
