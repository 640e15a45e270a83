/**
 * Carries the commit point over a restart (D11): hands it to the store, and reports when the core has applied the log
 * up to the one from the last run.
 */
import { sameZxid, ZERO, type Zxid } from '../../model/zxid.ts'
import type { Storage } from '../../storage/storage.ts'
import type { SteppedCore } from '../stepped-core.ts'

export class CommitPoint {
  /** Resolves when the replica has everything that was known to be committed at the start, or the peer stops. */
  readonly replayed: Promise<void>
  readonly #core: Pick<SteppedCore, 'status' | 'commitPoint'>
  readonly #storage: Pick<Storage, 'markCommitted'>
  #marked: Zxid = ZERO
  #resolveReplayed: (() => void) | undefined

  constructor(core: Pick<SteppedCore, 'status' | 'commitPoint'>, storage: Pick<Storage, 'markCommitted'>) {
    this.#core = core
    this.#storage = storage
    this.replayed = new Promise(resolve => {
      this.#resolveReplayed = resolve
    })
  }

  /** Called after each batch of steps. */
  review(): void {
    if (this.#resolveReplayed !== undefined && !this.#core.status.replaying) this.#endReplay()
    const { commitPoint } = this.#core
    if (sameZxid(commitPoint, this.#marked)) return
    this.#marked = commitPoint
    this.#storage.markCommitted?.(commitPoint)
  }

  /** Call it before the store closes. The batch that stops the core has no review of its own. */
  async stop(): Promise<void> {
    this.#endReplay()
    this.review()
  }

  #endReplay(): void {
    this.#resolveReplayed?.()
    this.#resolveReplayed = undefined
  }
}
