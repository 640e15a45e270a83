/** The clients in this process that wait for the replica to advance. See `Channel.nextProgress`. */
import type { ReplicaProgress } from '../../client/channel/channel.ts'
import { sameZxid } from '../../model/zxid.ts'
import type { SteppedCore } from '../stepped-core.ts'

interface Poll {
  readonly known: ReplicaProgress
  readonly resolve: (progress: ReplicaProgress) => void
}

export class ProgressPolls {
  readonly #core: Pick<SteppedCore, 'replica' | 'status'>
  /** At most one for each client. */
  readonly #polls = new Set<Poll>()

  constructor(core: Pick<SteppedCore, 'replica' | 'status'>) {
    this.#core = core
  }

  /** The promise settles after the current batch, when the feeds have delivered its changes. */
  next(known: ReplicaProgress): Promise<ReplicaProgress> {
    return new Promise(resolve => {
      const poll = { known, resolve }
      if (!this.#answer(poll)) this.#polls.add(poll)
    })
  }

  /** Call it after each batch of steps. */
  review(): void {
    if (this.#polls.size === 0) return
    for (const poll of this.#polls) if (this.#answer(poll)) this.#polls.delete(poll)
  }

  #answer({ known, resolve }: Poll): boolean {
    const { replica, status } = this.#core
    // A peer that has stalled is behind most often, and confirms its leader within a round trip.
    const hasLeader = status.serving || status.confirming
    if (hasLeader === known.hasLeader && sameZxid(replica.zxid, known.zxid)) return false
    resolve({ zxid: replica.zxid, hasLeader })
    return true
  }
}
