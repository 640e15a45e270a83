/**
 * Sends history and snapshots from the disk of a simulated leader, in batches with time between them.
 * - A stream reads only what is durable when it gets there.
 * - A link has at most one stream, which ends with the link or with its peer.
 * Mirrors host/log/log-sender.ts.
 */
import type { Effect } from '../../../lib/core/effect.ts'
import type { LinkId } from '../../../lib/model/ids.ts'
import type { Proposal } from '../../../lib/model/messages/txn.ts'
import type { ReplicaImage } from '../../../lib/model/tree/replica-image.ts'
import { isAfter, isAtMost, type Zxid } from '../../../lib/model/zxid.ts'
import type { SimulatedDisk } from './disk/simulated-disk.ts'
import type { SimulatedNetwork } from './simulated-network.ts'

interface StreamHost {
  readonly disk: SimulatedDisk
  readonly network: SimulatedNetwork
  /** Undefined if the read fails. */
  read<T>(read: () => T): T | undefined
  /** Runs after the time between two batches. */
  later(run: () => void): void
  ended(link: LinkId, zxid: Zxid): void
  snapshotSent(image: ReplicaImage): void
  streamed(link: LinkId, proposal: Proposal): void
}

type HistoryEffect = Extract<Effect, { readonly kind: 'sendHistory' }>

const BATCH_ENTRIES = 8

export class SimulatedStreams {
  readonly #host: StreamHost
  readonly #tokens = new Map<LinkId, object>()

  constructor(host: StreamHost) {
    this.#host = host
  }

  end(link: LinkId): void {
    this.#tokens.delete(link)
  }

  clear(): void {
    this.#tokens.clear()
  }

  sendSnapshot(effect: Extract<Effect, { readonly kind: 'sendSnapshot' }>): void {
    const { disk, network } = this.#host
    const image = this.#host.read(() => disk.image())
    if (image === undefined) return
    this.#host.snapshotSent(image)
    const { zxid, time, digest } = image
    network.send(effect.link, { kind: 'snapshotBegin', zxid, time, digest })
    const token = this.#begin(effect.link)
    this.#host.later(() => {
      if (this.#tokens.get(effect.link) !== token) return
      network.send(effect.link, { kind: 'snapshotImage', image })
      this.end(effect.link)
      this.#host.ended(effect.link, zxid)
    })
  }

  sendHistory({ link, after, upTo, as }: HistoryEffect): void {
    const { disk, network } = this.#host
    const token = this.#begin(link)
    let reached = after
    const end = (): void => {
      this.end(link)
      this.#host.ended(link, reached)
    }
    const next = (): void => {
      if (this.#tokens.get(link) !== token) return
      const batch = this.#host.read(() => disk.historyAfter(reached, BATCH_ENTRIES))
      if (disk.failed) return
      if (batch === undefined) {
        this.end(link)
        network.disconnect(link)
        return
      }
      for (const proposal of batch) {
        if (as === 'inform' && isAfter(proposal.zxid, upTo)) return end()
        this.#host.streamed(link, proposal)
        network.send(link, { kind: as, proposal })
        reached = proposal.zxid
      }
      if (batch.length < BATCH_ENTRIES && isAtMost(upTo, reached)) return end()
      this.#host.later(next)
    }
    this.#host.later(next)
  }

  #begin(link: LinkId): object {
    const token = {}
    this.#tokens.set(link, token)
    return token
  }
}
