/** Checks which options of a `create` go together. */
import { isTtl, TTL_MAX_MS } from '../../model/tree/owner.js'
import type { CreateStepOptions } from './transaction.js'

/** Returns why these options contradict each other, or undefined. */
export function unfitKind({ ephemeral, sequential, container, ttl }: CreateStepOptions): string | undefined {
  if (container && (ephemeral || sequential || ttl !== undefined))
    return 'a container is neither ephemeral nor sequential, and has no ttl'
  if (ttl === undefined) return undefined
  if (ephemeral) return 'an ephemeral znode has no ttl'
  return isTtl(ttl) ? undefined : `ttl must be a whole number of milliseconds from 1 to ${TTL_MAX_MS}`
}
