/** The state that the parts of one queue share. */
import type { LeaderTime } from '../lease/leader-time.ts'
import type { AnyClient } from '../lease/znodes.ts'
import type { QueueFolders } from './queue-folders.ts'
import type { QueueLayout } from './queue-layout.ts'
import type { QueueRules } from './queue-options.ts'
import type { SharedFinishes } from './shared-finishes.ts'

export interface QueueContext extends QueueRules {
  /** Its writes do not wait for the store. A crash that undoes one at most delivers an item again. */
  readonly zk: AnyClient
  /** The application's client, for the writes that it takes as given: puts, results, and those of an operator. */
  readonly durableZk: AnyClient
  readonly layout: QueueLayout
  readonly folders: QueueFolders
  readonly time: LeaderTime
  /** The name under which others see this taker. */
  readonly name: string
  readonly finishes: SharedFinishes
  /** The path of the queue with the client's chroot, as metrics name it. */
  readonly fullPath: string
}

/** Runs one step of a long call within its limits. */
export type RunStep = <R>(work: (signal: AbortSignal) => Promise<R>) => Promise<R>
