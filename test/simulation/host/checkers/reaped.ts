/**
 * Checks the znodes that the ensemble removes by itself (C10, C13, L2).
 * - Each is a container or a TTL znode without children.
 * - Its time is over, at least by the fastest possible clock.
 * - In the end none is left over.
 */
import { CONTAINER_SENTINEL, isSentinel, ttlOf } from '../../../../lib/model/tree/znode.ts'
import { Violation } from '../../checkers/violation.ts'
import type { Chain, Committed } from './chain.ts'

/** The options of peers in runs with `lifetimes`. They make removals frequent. */
export const REAPS = { containerCheckIntervalMs: 300, containerNeverUsedMs: 800 }

export class Reaped {
  readonly #chain: Chain
  /** The highest rate of a clock, relative to the world's time. */
  readonly #rateMax: number

  constructor(chain: Chain, drift: number) {
    this.#chain = chain
    this.#rateMax = 1 + drift
  }

  committed({ zxid, session, proposal, changes, atMs }: Committed): void {
    if (session !== 0n || proposal.txn.kind !== 'delete') return
    for (const { path } of changes) {
      const was = this.#chain.before(path, zxid - 1n)!
      if (!isSentinel(was.mark)) throw new Violation('C10', `${path} is reaped at ${zxid}, an ordinary znode`)
      if (was.children.length > 0) throw new Violation('C13', `${path} is reaped at ${zxid}, which has children`)
      const unused = was.stat.cversion === 0 ? REAPS.containerNeverUsedMs : 0
      const limitMs = was.mark === CONTAINER_SENTINEL ? unused : ttlOf(was.mark)
      const ageMs = atMs - this.#chain.at(was.mzxid)!.atMs
      if (ageMs * this.#rateMax < limitMs)
        throw new Violation('C10', `${path} is reaped at ${zxid}, ${ageMs} ms old, with ${limitMs} ms to live`)
    }
  }

  /** A container or TTL znode that should have been removed. */
  get left(): string | undefined {
    for (const [path] of this.#chain.ref.tree.entries()) {
      const state = this.#chain.now(path)
      if (state !== undefined && isSentinel(state.mark) && state.children.length === 0) return path
    }
    return undefined
  }
}
