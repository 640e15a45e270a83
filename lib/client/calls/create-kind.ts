import { isTtl, TTL_MAX_MS } from '../../model/tree/owner.js'
import type { CreateStepOptions } from './transaction.js'

/** Returns a validation error if the options of a `create` contradict each other. */
export function unfitKind({ ephemeral, sequential, container, ttl }: CreateStepOptions): string | undefined {
  if (container && (ephemeral || sequential || ttl !== undefined))
    return 'a container is neither ephemeral nor sequential, and has no ttl'
  if (ttl === undefined) return undefined
  if (ephemeral) return 'an ephemeral znode has no ttl'
  return isTtl(ttl) ? undefined : `ttl must be a whole number of milliseconds from 1 to ${TTL_MAX_MS}`
}
