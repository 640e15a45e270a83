/**
 * Decides when the core of a closing peer may stop. Each phase has a deadline.
 * 1. The peer stays while the other voters need it for a quorum.
 * 2. A leader waits until all its proposals are committed and acknowledged, so that the next leader has them.
 */
import type { PeerId } from '../model/ids.ts'
import type { Outbox } from './outbox.ts'
import type { ProtocolOptions } from './protocol-options.ts'
import type { Roles } from './roles.ts'
import type { Service } from './service.ts'

export class GracefulClose {
  readonly #syncLimitMs: number
  #isStaying = true
  #deadline: number

  /** @param stayMs the limit of the first phase. By default it is the sync limit, like that of the second. */
  constructor({ syncLimitTicks, tickMs }: ProtocolOptions, stayMs: number | undefined, now: number) {
    this.#syncLimitMs = syncLimitTicks * tickMs
    this.#deadline = now + (stayMs ?? this.#syncLimitMs)
  }

  get nextAt(): number {
    return this.#deadline
  }

  /** Called at the end of every step. Returns true when the peer may stop. */
  advance({ leader, neededBy }: Roles, service: Service, outbox: Outbox, now: number): boolean {
    if (this.#isStaying) {
      if (neededBy.length > 0 && now < this.#deadline) return false
      if (neededBy.length > 0) outbox.report('warn', describeNeeded(neededBy))
      service.leaderRequests?.drain()
      this.#isStaying = false
      this.#deadline = now + this.#syncLimitMs
    }
    const waits = (leader?.established === true && !leader.handedOver) || !outbox.drained
    return !waits || now >= this.#deadline
  }
}

function describeNeeded(voters: readonly PeerId[]): string {
  const named = voters.length === 1 ? `voter ${voters[0]} is` : `voters ${voters.join(', ')} are`
  return `closing, but the other voters have no quorum without this peer: ${named} not yet up to date`
}
