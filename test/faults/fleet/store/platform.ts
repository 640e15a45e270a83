/** What a row needs of the platform that runs the instances, and of its store. */
import { join } from 'node:path'
import type { Store } from '../../../../lib/store/store.ts'
import type { Instance } from '../instance.ts'
import { checkout, node } from '../site.ts'

export const MEMBER = [node, join(checkout, 'test/faults/fleet/store/member.mjs')]

export type StoreFault = 'slow' | 'down' | 'refuses'
export type Undo = () => Promise<unknown>

/** How instances differ from those of the manual, which have the store and the secret. An empty value unsets. */
export type Variables = Readonly<Record<string, string>>

export interface Platform {
  /** The test's own access to the objects. No fault affects it. */
  readonly store: Store
  /** Each resolves with the way to end it. */
  readonly faults: Partial<Record<StoreFault, () => Promise<Undo>>>
  /** Sets the variables while no instance runs. */
  configure(variables: Variables): Promise<void>
  /** These three resolve when all instances are ready. */
  scale(count: number): Promise<void>
  rollOut(variables?: Variables): Promise<void>
  /** Stops all at once, and starts as many. */
  recreate?(): Promise<void>
  /** Kills them. They start again when the test asks for it. */
  crash(instances: readonly Instance[]): Promise<Undo>
  /** Makes the platform forget an instance that goes on running, and start another. */
  deleteByForce?(instance: Instance): Promise<Undo>
}
