/**
 * Which writes a follower must not answer before the leader has committed them (zab/early-commit.ts).
 * A leader with a store uploads its tree when its process exits, and that must have every acknowledged write (A30).
 * So under such a leader, only three kinds of writes are answered early:
 * - A write of locks, leases or claims. It changes only ephemeral znodes, and creates their containers.
 * - A write whose answer waits for the store. Only the leader stores it, after its own commit.
 * - Any write of znodes, if all voters have disks. The exit then uploads uncommitted txns too (core/exit-upload.ts).
 */
import { hasVolatileVoter } from '../../../model/members/ensemble-config.ts'
import type { ForwardedRequest } from '../../../model/messages/messages.ts'
import {
  type CreateRequest,
  isZnodeWrite,
  type MultiStep,
  type SetAclRequest,
} from '../../../model/messages/request.ts'
import { parentOf } from '../../../model/tree/path.ts'
import { sessionOf } from '../../../model/tree/znode.ts'
import type { LeaderMembers } from '../../operations/operation.ts'
import type { TreeOverlay } from '../../tree/tree-overlay.ts'

type Step = MultiStep | SetAclRequest

/** For a leader with a store. @param tree the state after all earlier proposals */
export function isLateWrite(
  { request, durable }: ForwardedRequest,
  tree: Pick<TreeOverlay, 'state'>,
  members: Pick<LeaderMembers, 'list' | 'isChanging'>,
): boolean {
  // The leader takes a session that it does not know for closed, and removes it from the record in the store.
  if (!isZnodeWrite(request)) return true
  // A change of the members may move a vote between disks and memory, so it suspends the last two kinds.
  if (!members.isChanging && (durable || !hasVolatileVoter(members.list))) return false
  const steps: readonly Step[] = request.kind === 'multi' ? request.steps : [request]
  return !steps.some(step => step.kind !== 'check') || !steps.every(step => endsWithSession(step, steps, tree))
}

function endsWithSession(step: Step, steps: readonly Step[], tree: Pick<TreeOverlay, 'state'>): boolean {
  if (step.kind === 'check') return true
  if (step.kind === 'create') return isEphemeral(step) || isContainerOfLease(step, steps)
  return sessionOf(tree.state(step.path)?.owner) !== undefined
}

function isEphemeral(step: Step): step is CreateRequest {
  return step.kind === 'create' && step.mode.ephemeral && step.lifetime === undefined
}

/** A container with data outlives the sessions, unless it is the parent of the lease (core/lasting-changes.ts). */
function isContainerOfLease({ path, data, lifetime }: CreateRequest, steps: readonly Step[]): boolean {
  if (lifetime?.kind !== 'container') return false
  return steps.some(step => isEphemeral(step) && (!data?.length || parentOf(step.path) === path))
}
