/** What would make this peer a bad leader. It reports that in each PROBEACK, and a leader compares (handover.ts). */
import type { PeerId } from '../../model/ids.ts'
import type { ProbeAck } from '../../model/messages/messages.ts'
import type { Input, MemoryLevel } from '../input.ts'
import type { ProtocolOptions } from '../protocol-options.ts'
import { DecayingTime } from './decaying-time.ts'

/** A stall counts with this much at most, so that a single one is no reason for a handover. */
const STALL_MS_MAX = 500

export class LocalHealth {
  /** Free disk space is below its minimum. */
  spaceLow = false
  directoryMissing = false
  /** It is no reason for a handover, because all members have the same store. */
  isStoreFull = false
  #heap: MemoryLevel = 'ample'
  #container: MemoryLevel = 'ample'
  /** The hosts exchange these. In the one flag of PROBEACK, a large tree would look like a low disk. */
  readonly #otherContainers = new Map<PeerId, MemoryLevel>()
  readonly #stalled: DecayingTime

  constructor({ tickMs }: Pick<ProtocolOptions, 'tickMs'>) {
    this.#stalled = new DecayingTime(tickMs)
  }

  stalled(ms: number, now: number): void {
    this.#stalled.set(this.#stalled.at(now) + Math.min(ms, STALL_MS_MAX), now)
  }

  onMemory(input: Extract<Input, { level: MemoryLevel }>): void {
    if (input.kind === 'heapSpace') this.#heap = input.level
    else if (input.of === undefined) this.#container = input.level
    else this.#otherContainers.set(input.of, input.level)
  }

  onLinked(peer: PeerId): void {
    this.#otherContainers.delete(peer)
  }

  /** A missing directory counts as low space. */
  get diskLow(): boolean {
    return this.spaceLow || this.directoryMissing
  }

  get isMemoryFull(): boolean {
    return this.#heap === 'full' || this.#container === 'full'
  }

  get refusesWrites(): boolean {
    return this.diskLow || this.isMemoryFull
  }

  /** Whether the container of that member allows a handover to it. */
  mayHandOverTo(peer: PeerId): boolean {
    // A low disk stops more writes than a full container does.
    if (this.diskLow) return true
    const other = this.#otherContainers.get(peer) ?? 'ample'
    // A successor with the same limit would let the tree outgrow both containers.
    return this.#container === 'full' ? other === 'ample' : other !== 'full'
  }

  /** A heap near its limit counts as a low disk: members with equal heaps would gain nothing by a handover. */
  report(now: number): ProbeAck {
    return { kind: 'probeAck', stalledMs: this.#stalled.at(now), diskLow: this.diskLow || this.#heap !== 'ample' }
  }
}
