/** One member's `UnstoredWrites`, with a scripted core, store and link. Member 1 leads, and member 2 follows. */
import type { LastingStep } from '../../../../lib/core/effect.ts'
import type { PeerStatus } from '../../../../lib/core/peer-status.ts'
import type { StoreStatus } from '../../../../lib/host/contracts/store-status.ts'
import { UnstoredWrites } from '../../../../lib/host/durability/unstored-writes.ts'
import type { SteppedCore } from '../../../../lib/host/stepped-core.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'
import { formatZxid, ZERO, type Zxid, zxid } from '../../../../lib/model/zxid.ts'
import { decodeReportFrame, type ReportFrame } from '../../../../lib/platform/transport/report-frame.ts'
import { VirtualClock } from '../../../support/virtual-clock.ts'

export const BACKUP_MS = 5000
export const at = (counter: number): Zxid => zxid(1, counter)
export const hexAt = (counter: number): string => formatZxid(at(counter))

export class Member {
  readonly clock = new VirtualClock()
  readonly writes: UnstoredWrites
  /** What it has sent to the other member, and what it has asked its store for. */
  readonly frames: ReportFrame[] = []
  readonly uploads: Zxid[] = []
  readonly #replica = { zxid: ZERO, tree: new Map([['/a', { owner: undefined }]]) }
  readonly #store: Pick<StoreStatus['writes'], 'ask' | 'onStored'> & { hasCheapGroups: boolean } = {
    hasCheapGroups: false,
    ask: wanted => {
      if (wanted !== ZERO) this.uploads.push(wanted)
      return ZERO
    },
  }
  readonly #link: { peer: PeerId; sendFrame(frame: Uint8Array): boolean }
  readonly #role: PeerStatus['role']

  constructor(role: 'leading' | 'following') {
    this.#role = role
    this.#link = {
      peer: (role === 'leading' ? 2 : 1) as PeerId,
      sendFrame: frame => this.frames.push(decodeReportFrame(frame)!) > 0,
    }
    this.writes = new UnstoredWrites({
      clock: this.clock,
      core: { replica: this.#replica } as unknown as SteppedCore,
      store: () => ({ writes: this.#store }) as StoreStatus,
      lacksStore: () => false,
      links: () => [this.#link],
      backupMs: BACKUP_MS,
      publish: () => undefined,
    })
    this.serve()
    this.frames.length = 0
  }

  set hasCheapGroups(hasCheapGroups: boolean) {
    this.#store.hasCheapGroups = hasCheapGroups
  }

  serve({ volatile = true, epoch = 1 } = {}): void {
    const appliedList = { members: [{ id: 1, role: 'participant', volatile }] }
    const status = { serving: true, role: this.#role, leader: 1, epoch, appliedList }
    this.writes.statusChanged(status as unknown as PeerStatus)
  }

  /** Applies a batch of one txn. Without a path, the txn needs no store. */
  apply(counter: number, path?: string, kind: 'create' | 'delete' | 'setData' = 'create'): void {
    this.#replica.zxid = at(counter)
    const steps = [{ kind, path } as LastingStep]
    if (path !== undefined) this.writes.applied({ kind: 'lasting', zxid: at(counter), steps })
    this.writes.review()
  }

  installSnapshot(counter: number): void {
    this.#replica.zxid = at(counter)
    this.writes.snapshotInstalled()
    this.writes.review()
  }

  receive(frame: ReportFrame): void {
    this.writes.received(this.#link, frame)
  }

  /** The member learns that the store has this txn. */
  store(counter: number): void {
    if (this.#role === 'leading') this.#store.onStored!(at(counter))
    else this.receive({ stored: hexAt(counter) })
  }
}
