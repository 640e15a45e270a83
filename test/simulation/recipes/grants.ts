/**
 * Every lease that an application got, compared with the committed sequence.
 * - K2: the signal has aborted when the ensemble gives the grant away. A later check of the signal shows that, also
 *   right after a stall or a sleep.
 * - K3: no more leases are valid at a time than the recipe allows.
 * - K4: no contender overtakes an earlier one.
 */

import { parentOf } from '../../../lib/model/tree/path.ts'
import type { Lease } from '../../../lib/recipes/index.ts'
import type { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import { Violation } from '../checkers/violation.ts'
import type { Chain, Committed, ZnodeState } from '../host/checkers/chain.ts'
import type { Life } from './life.ts'

export interface Held {
  /** What is held, such as `the lock`. */
  readonly what: string
  readonly lease: Lease
  readonly life: Life
}

export interface GrantsDependencies {
  readonly chain: Chain
  /** Whether the process may not have run its late timers yet: it was stalled until a moment ago. */
  readonly wakes: (life: Life) => boolean
  readonly note: (text: string) => void
}

/** How long a machine that slept may take to check its clock (LOOK_MS in lib/platform/suspend-aware-clock.ts). */
export const WAKES_MS = 250

export class Grants {
  readonly #dependencies: GrantsDependencies
  /** The leases whose znode exists, by its path. */
  readonly #held = new Map<string, Held & { aborted: boolean }>()
  /** Znodes that an operator deletes, or their parents. Their holders' signals cannot abort in time. */
  readonly #seized = new Set<string>()
  /** The number of leases so far. */
  count = 0

  constructor(dependencies: GrantsDependencies) {
    this.#dependencies = dependencies
  }

  /**
   * An application got a lease.
   * @param clashes whether both cannot be valid at once.
   */
  granted(held: Held, clashes: (other: readonly Held[]) => boolean): void {
    const { what, lease, life } = held
    this.count += 1
    this.#dependencies.note(`${life.name} gets ${what} with fence ${lease.fence}`)
    if (!this.isValid(held)) {
      this.asked(held)
      return
    }
    const others = [...this.#held.values()].filter(other => other.what === what)
    if (clashes(others))
      throw new Violation(
        'K3',
        `${life.name} gets ${what} with fence ${lease.fence}, beside ${others.map(other => `${other.life.name} with ${other.lease.fence}`)}`,
      )
    const entry = { ...held, aborted: lease.signal.aborted }
    lease.signal.addEventListener('abort', () => {
      entry.aborted = true
      this.#dependencies.note(`${life.name} loses ${what} with fence ${lease.fence}`)
    })
    this.#held.set(lease.path, entry)
  }

  /** K4: no earlier contender is still queued. @param counts by the name of a contender's znode. @default all count */
  inOrder({ what, lease, life }: Held, parent: string, counts: (name: string) => boolean = () => true): void {
    const mine = this.#dependencies.chain.now(lease.path)
    if (mine === undefined) return
    const earlier = this.#contenders(parent, counts).filter(({ stat }) => stat.czxid < mine.stat.czxid)
    if (earlier.length > 0)
      throw new Violation('K4', `${life.name} gets ${what} with fence ${lease.fence}, before ${earlier.length} others`)
  }

  isHeldIn(process: Life['process'] | undefined): boolean {
    return [...this.#held.values()].some(({ life, aborted }) => life.process === process && !aborted)
  }

  /** The holder checks its signal. Returns whether it may continue. */
  asked(held: Held): boolean {
    const { what, lease, life } = held
    if (lease.signal.aborted) return false
    if (this.isValid(held) || this.#isSeized(lease.path)) return true
    throw new Violation('K2', `${life.name} still relies on ${what}, which the ensemble has taken from it`)
  }

  /** The ensemble still has the grant, so no other contender can hold it. */
  isValid({ lease }: Pick<Held, 'lease'>): boolean {
    return this.#dependencies.chain.now(lease.path) !== undefined
  }

  /** An operator deletes the znode of a contender. */
  async seize(life: Life, parent: string, random: SeededRandom): Promise<void> {
    const names = this.#dependencies.chain.now(parent)?.children ?? []
    if (names.length === 0) return
    const path = `${parent}/${random.pick(names)}`
    this.#seized.add(path)
    this.#dependencies.note(`an operator deletes ${path}`)
    await life.call('delete', () => life.zk.delete(path, { ifExists: true }), ['CONNECTION_LOSS', 'SESSION_EXPIRED'])
  }

  /** An operator may delete any lease below this znode. */
  seizesBelow(parent: string): void {
    this.#seized.add(parent)
  }

  committed({ changes }: Pick<Committed, 'changes'>): void {
    for (const { type, path } of changes) {
      const held = type === 'deleted' ? this.#held.get(path) : undefined
      if (held === undefined) continue
      this.#held.delete(path)
      const { life, what, lease } = held
      const couldTell = life.process.alive && !life.process.paused && !this.#dependencies.wakes(life)
      if (!held.aborted && couldTell && !this.#isSeized(path))
        throw new Violation('K2', `${life.name} is not notified that it has lost ${what} with fence ${lease.fence}`)
    }
  }

  #isSeized(path: string): boolean {
    return this.#seized.has(path) || this.#seized.has(parentOf(path))
  }

  #contenders(parent: string, counts: (name: string) => boolean): ZnodeState[] {
    const { chain } = this.#dependencies
    const names = (chain.now(parent)?.children ?? []).filter(counts)
    return names.flatMap(name => chain.now(`${parent}/${name}`) ?? [])
  }
}
