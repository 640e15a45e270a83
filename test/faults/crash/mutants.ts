/**
 * Mutants of a member, which the crash test and the fault test must detect:
 * - `ack-early`: the store reports a group as durable 100 ms before writing it. Found by kill -9 of all members.
 * - `lose-last-group`: the store drops the last log entries at every open, as if without fsync. Found by the same kill.
 * - `epochs-in-memory`: the store forgets the epochs at every open. Found by kills.
 * - `solo-leader`: an established leader continues without a quorum. Found by partitions and pauses.
 * - `unknown-is-ok`: a client counts an unanswered call as done (in writer.ts). Found by the loss of a leader.
 * - `silent-stream`: an observable does not read again after its peer is back. Found by partitions.
 */
import { ConflatedRead } from '../../../lib/client/streams/observe.ts'
import { Leader } from '../../../lib/core/zab/leader.ts'
import type { Epochs } from '../../../lib/model/messages/log-summary.ts'
import type { Proposal } from '../../../lib/model/messages/txn.ts'
import type { ReplicaChanges } from '../../../lib/model/tree/replica-image.ts'
import type { Zxid } from '../../../lib/model/zxid.ts'
import type { Recovered, Storage } from '../../../lib/storage/storage.ts'
import { type TappedCall, TappedStorage } from '../../support/peers/tapped-storage.ts'

export const mutants = [
  'ack-early',
  'lose-last-group',
  'epochs-in-memory',
  'solo-leader',
  'unknown-is-ok',
  'silent-stream',
] as const
export type Mutant = (typeof mutants)[number]

/** Keeps the order of all calls, but performs them 100 ms late. Appends are acknowledged at once. */
class AckEarly extends TappedStorage {
  #late: Promise<unknown> = Promise.resolve()

  override async append(proposals: readonly Proposal[]): Promise<void> {
    void this.#later(() => super.append(proposals))
  }
  override truncate(after: Zxid): Promise<void> {
    return this.#later(() => super.truncate(after))
  }
  override saveEpochs(epochs: Epochs): Promise<void> {
    return this.#later(() => super.saveEpochs(epochs))
  }
  override checkpoint(changes: ReplicaChanges): Promise<{ readonly base: Zxid }> {
    return this.#later(() => super.checkpoint(changes))
  }
  override async close(): Promise<void> {
    await this.#late
    await super.close()
  }

  #later<T>(work: () => Promise<T>): Promise<T> {
    const due = new Promise(resolve => setTimeout(resolve, 100))
    const done = Promise.all([this.#late, due]).then(work)
    this.#late = done
    return done
  }
}

class LoseLastGroup extends TappedStorage {
  override async open(): Promise<Recovered> {
    const recovered = await super.open()
    const kept = recovered.suffix.slice(0, -20)
    const last = kept.at(-1)?.zxid ?? recovered.image.zxid
    const ranges = recovered.history.ranges
      .filter(({ epoch, first }) => epoch < last.epoch || (epoch === last.epoch && first <= last.counter))
      .map(range => (range.epoch === last.epoch ? { ...range, last: Math.min(range.last, last.counter) } : range))
    if (recovered.suffix.length > 0) await this.store.truncate(last)
    return { ...recovered, suffix: kept, history: { ...recovered.history, ranges } }
  }
}

class EpochsInMemory extends TappedStorage {
  override async open(): Promise<Recovered> {
    return { ...(await super.open()), epochs: { accepted: 0, current: 0 } }
  }
}

/** Applies the mutants that are not in the store. */
export function mutateProcess(mutant: Mutant | undefined): void {
  if (mutant === 'solo-leader') {
    const start = Leader.prototype.start
    Leader.prototype.start = function (this: { -readonly [K in keyof Leader]: Leader[K] }) {
      const { voters, isQuorum } = this.quorum
      this.quorum = { voters, isQuorum: ids => this.established || isQuorum(ids) }
      start.call(this as Leader)
    }
    const stepDown = Leader.prototype.stepDown
    Leader.prototype.stepDown = function (reason) {
      if (!this.established || !reason.includes('quorum')) stepDown.call(this, reason)
    }
  } else if (mutant === 'silent-stream') {
    let reads = 0
    const read = ConflatedRead.prototype.read
    // Drops every tenth read that an event or a reconnect triggers.
    ConflatedRead.prototype.read = function (this: ConflatedRead) {
      if (++reads % 10 !== 0) read.call(this)
    }
  }
}

export function tapped(store: Storage, mutant: Mutant | undefined, tap: (call: TappedCall) => void): Storage {
  if (mutant === 'ack-early') return new AckEarly(store, tap)
  if (mutant === 'epochs-in-memory') return new EpochsInMemory(store, tap)
  return mutant === 'lose-last-group' ? new LoseLastGroup(store, tap) : new TappedStorage(store, tap)
}
