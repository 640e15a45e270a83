/**
 * ZooKeeper's create modes by their flags.
 *
 * - The flag decides what is checked: ephemeral, sequential, TTL.
 * - The kind of request decides which znode is written.
 * - vivarium's own client always sends a matching flag and kind. A ZooKeeper client may not.
 */
export interface CreateMode {
  readonly ephemeral: boolean
  readonly sequential: boolean
  /** Flags 5 and 6: the request must carry a TTL. */
  readonly ttl?: true
  /** The flag is unknown. The leader refuses the request, in order with the session's other writes. */
  readonly unknown?: true
}

/** When the leader deletes a znode on its own. */
export type Lifetime =
  /** When its last child is gone. If the leader sets `containerNeverUsedMs`, also when it never had a child. */
  | { readonly kind: 'container' }
  /** When it has no children and its data was not set for `ttlMs`. The leader refuses a value out of range. */
  | { readonly kind: 'ttl'; readonly ttlMs: number }

export const AS_CONTAINER: Lifetime = Object.freeze({ kind: 'container' })

export const PERSISTENT: CreateMode = Object.freeze({ ephemeral: false, sequential: false })
export const EPHEMERAL: CreateMode = Object.freeze({ ephemeral: true, sequential: false })
export const PERSISTENT_SEQUENTIAL: CreateMode = Object.freeze({ ephemeral: false, sequential: true })
export const EPHEMERAL_SEQUENTIAL: CreateMode = Object.freeze({ ephemeral: true, sequential: true })
/** The same fields as PERSISTENT: the kind of request makes the container. */
export const CONTAINER: CreateMode = Object.freeze({ ephemeral: false, sequential: false })
export const PERSISTENT_WITH_TTL: CreateMode = Object.freeze({ ephemeral: false, sequential: false, ttl: true })
export const PERSISTENT_SEQUENTIAL_WITH_TTL: CreateMode = Object.freeze({
  ephemeral: false,
  sequential: true,
  ttl: true,
})
export const UNKNOWN_MODE: CreateMode = Object.freeze({ ephemeral: false, sequential: false, unknown: true })

const UNKNOWN_FLAG = 7
const byFlag: readonly CreateMode[] = [
  PERSISTENT,
  EPHEMERAL,
  PERSISTENT_SEQUENTIAL,
  EPHEMERAL_SEQUENTIAL,
  CONTAINER,
  PERSISTENT_WITH_TTL,
  PERSISTENT_SEQUENTIAL_WITH_TTL,
]

/** The flag of a mode. CONTAINER has the fields of PERSISTENT, so its flag 4 is never returned. */
export function createModeFlag(mode: CreateMode): number {
  if (mode.unknown) return UNKNOWN_FLAG
  if (mode.ttl) return mode.sequential ? 6 : 5
  return (mode.ephemeral ? 1 : 0) | (mode.sequential ? 2 : 0)
}

/** UNKNOWN_MODE for a flag that is not known. */
export function createModeFromFlag(flag: number): CreateMode {
  return byFlag[flag] ?? UNKNOWN_MODE
}
