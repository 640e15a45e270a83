/**
 * D11: a peer remembers how far it knew its log to be committed.
 * - After a close it starts with all that it knew. After a crash it forgets at most the last MARK_DELAY_MS.
 * - It never starts with more than it has known.
 * - It applies that much before it serves read-only clients.
 */
import type { Input } from '../../../lib/core/input.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import { earlier, formatZxid, isAfter, later, ZERO, type Zxid } from '../../../lib/model/zxid.ts'
import { MARK_DELAY_MS } from '../world/disk/simulated-watermark.ts'
import type { SimulatedPeer } from '../world/simulated-peer.ts'
import type { WorldObserver } from '../world/world.ts'
import type { Ledger } from './ledger.ts'
import { Violation } from './violation.ts'

/** One run of a peer's process. */
interface Life {
  /** What it knew to be committed at its start. */
  readonly startedWith: Zxid
  /** The end of its log, as far as it was reported durable. */
  durable: Zxid
  /** Each advance of what is both committed and durable, with its time. */
  readonly known: { readonly zxid: Zxid; readonly at: number }[]
}

export class CommitPointChecker implements WorldObserver {
  readonly #ledger: Ledger
  readonly #lives = new Map<PeerId, Life>()
  /** What each peer must know at its next start. */
  readonly #least = new Map<PeerId, Zxid>()
  /** The most that each peer has ever known. */
  readonly #most = new Map<PeerId, Zxid>()

  constructor(ledger: Ledger) {
    this.#ledger = ledger
    ledger.world.observe(this)
  }

  /** A broken slot of the watermark leaves the older one. */
  opening({ id, disk }: SimulatedPeer): void {
    if (!disk.store.content.mark.intact) this.#least.delete(id)
  }

  wiped({ id }: SimulatedPeer): void {
    this.#least.delete(id)
  }

  started({ id, core, disk }: SimulatedPeer): void {
    const { committed, logged, repairing } = core!.status
    const least = repairing ? ZERO : (this.#least.get(id) ?? ZERO)
    const most = later(this.#most.get(id) ?? ZERO, disk.checkpointZxid)
    const starts = `peer ${id} starts with ${formatZxid(committed)} committed`
    if (isAfter(least, committed)) throw new Violation('D11', `${starts}, but it knew of ${formatZxid(least)}`)
    if (isAfter(committed, most)) throw new Violation('D11', `${starts}, but it knew only of ${formatZxid(most)}`)
    this.#lives.set(id, { startedWith: committed, durable: logged, known: [] })
  }

  stepped({ id, disk }: SimulatedPeer, input: Input): void {
    const life = this.#lives.get(id)!
    const { status, installing, applied } = this.#ledger.record(id)
    if (status.readOnly && isAfter(life.startedWith, applied)) {
      const state = `at ${formatZxid(applied)}, but it started with ${formatZxid(life.startedWith)} committed`
      throw new Violation('D11', `peer ${id} serves read-only clients ${state}`)
    }
    if (input.kind === 'logged') life.durable = input.zxid
    else if (input.kind === 'snapshotInstalled') life.durable = input.image.zxid
    life.durable = earlier(life.durable, status.logged)
    if (installing !== undefined) return
    this.#most.set(id, later(this.#most.get(id) ?? ZERO, status.committed))
    const zxid = earlier(status.committed, life.durable)
    if (!disk.failed && isAfter(zxid, life.known.at(-1)?.zxid ?? ZERO))
      life.known.push({ zxid, at: this.#ledger.world.now })
  }

  crashed({ id }: SimulatedPeer): void {
    this.#remembers(id, MARK_DELAY_MS)
  }

  stopped({ id }: SimulatedPeer, error: unknown): void {
    this.#remembers(id, error === undefined ? 0 : MARK_DELAY_MS)
  }

  #remembers(id: PeerId, olderThanMs: number): void {
    const { now } = this.#ledger.world
    this.#least.set(id, this.#lives.get(id)!.known.findLast(({ at }) => at + olderThanMs <= now)?.zxid ?? ZERO)
  }
}
