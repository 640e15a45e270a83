/** What each recipe gives to the simulation: the work of its callers, and its own checks. One file a recipe. */
import type { SeededRandom } from '../../../../lib/testing/seeded-random.ts'
import type { Chain, Committed } from '../../host/checkers/chain.ts'
import type { Grants } from '../grants.ts'
import type { Life } from '../life.ts'
import type { Store } from '../store.ts'

export interface TrialWorld {
  /** The committed sequence: which znode existed when, and when each session ended. */
  readonly chain: Chain
  readonly grants: Grants
  readonly random: SeededRandom
  /** A new resource outside the ensemble that honours fences. */
  readonly store: () => Store
  /** Runs the work that a recipe calls. Its violations are noted at once, because a recipe may keep its errors. */
  readonly noting: (work: () => Promise<void>) => Promise<void>
  /** The world's time, in ms. */
  readonly now: () => number
  /** No wall clock has stepped so far. */
  readonly clocksAgree: () => boolean
  /**
   * Only in a fleet with a store. True once a restore may lack what a recipe has waited for: the recipe has warned that
   * it goes on without the store, or it has relied on disks.
   */
  readonly mayRepeat?: () => boolean
}

export interface Unsettled {
  readonly row: string
  readonly what: string
}

export interface Trial {
  /**
   * The work of one caller with one client. It ends soon after `life.goesOn` has become false.
   * It reaches recipes only by `life.call` and `life.wait`. It may throw a Violation.
   */
  work(life: Life): Promise<void>
  committed?(entry: Committed): void
  /** A restore has lost commits, and the chain has the restored tree. @default `committed`, with the deletions */
  wentBack?(kept: bigint): void
  /** A new ensemble begins, with or without all commits. */
  newEnsemble?(): void
  /**
   * All faults are over, the callers are idle, and the clients are open. Returns a condition that does not hold yet.
   */
  unsettled?(): Unsettled | undefined
  /** Gives up what callers have kept. Afterwards nothing may be left. */
  end?(): Promise<unknown>
}

/** @example export const lockTrial: MakeTrial = world => ({ async work(life) { … } }) */
export type MakeTrial = (world: TrialWorld) => Trial
