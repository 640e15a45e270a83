/**
 * A voter that has returned at a new address, and finds no quorum, writes that address into the record.
 * Only a leader corrects the list, so voters that have all moved would otherwise never find each other.
 * - The address is only a seed for discovery. The handshake of a link decides which member is there.
 * - The write changes nothing else, and a leader drops the address.
 */

import { entriesIn } from '../../host/links/known-members.ts'
import { STORE_RETRY_MS, SURVIVOR_WAIT_MS } from '../../model/timing.ts'
import { type FleetRecord, partsOf, relationOf } from './record.ts'
import { StoreTask } from './store-task.ts'
import { keepingWaitedTime } from './waited-time.ts'

export class MovedVoter extends StoreTask {
  protected override get trigger(): string {
    return `${this.#lacksQuorum}`
  }

  get #lacksQuorum(): boolean {
    return this.context.fleetStatus.loss !== undefined && !this.context.signal.aborted
  }

  protected override async run(signal: AbortSignal): Promise<number> {
    const { host, options, self, store } = this.context
    if (!this.#lacksQuorum || !this.#hasMoved(store.last)) return Number.POSITIVE_INFINITY
    if (!(await this.#mayAnotherRun(store.last!, signal))) return SURVIVOR_WAIT_MS
    const found = await store.read(signal)
    const { record } = found
    // A write over a record that was rolled back would hide that from the next leader.
    if (!this.#hasMoved(record) || record!.generation !== store.newestOf(record!.list)?.generation)
      return SURVIVOR_WAIT_MS
    const { incarnation, address } = self
    const processes = record!.processes.map(each => (each.incarnation === incarnation ? { ...each, address } : each))
    const write = () => store.write(found, { ...record!, processes }, signal)
    if (!(await keepingWaitedTime(store, options.clock, record!, incarnation, signal, write))) return STORE_RETRY_MS
    host.logger.info('this voter has a new address, and has written it to the store for the others', { address })
    // Once for each loss of the quorum, or a voter that is cut off would undo each write of the leader.
    return Number.POSITIVE_INFINITY
  }

  #hasMoved(record: FleetRecord | undefined): boolean {
    const { host, self } = this.context
    if (record === undefined || record.end !== undefined || !record.voters.includes(self.incarnation)) return false
    if (relationOf(record.list, host.links.known.committed ?? host.core.status.list) !== 'own') return false
    return !entriesIn(record.list).some(each => each.incarnation === self.incarnation && each.address === self.address)
  }

  /** A lone survivor writes nothing, because each write disturbs the count of its time waited. */
  async #mayAnotherRun({ voters, processes }: FleetRecord, signal: AbortSignal): Promise<boolean> {
    const { self, store } = this.context
    const others = processes.filter(
      ({ incarnation }) => incarnation !== self.incarnation && voters.includes(incarnation),
    )
    const states = await Promise.all(others.map(({ process }) => store.stateOf(partsOf(process).id, signal)))
    return states.some(state => state !== 'ended')
  }
}
