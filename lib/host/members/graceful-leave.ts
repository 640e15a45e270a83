/**
 * Graceful leave: a member requests its removal, and waits until the ensemble no longer needs it.
 *
 * - With autopilot it tells the leader, which picks a successor. Otherwise it removes itself.
 * - If the leader does not act on notices, or the list is not logged yet, it sets `leaving` in its entry.
 * - It votes until the change is complete, because that change needs a quorum of the former voters.
 * - The last voter stays in the list.
 */
import { type CallOptions, callNames, checkCallOptions } from '../../client/values/client-options.js'
import { ZooKeeperError } from '../../model/errors.js'
import type { PeerId } from '../../model/ids.js'
import { votersOf } from '../../model/members/ensemble-config.js'
import { sameZxid, ZERO } from '../../model/zxid.js'
import { awaitUntilLimit } from '../../platform/waits.js'
import type { ResolvedPeerOptions } from '../options/peer-options.js'
import { type ChangeOptions, committedList, type MemberHost, nextChange, submitChange } from './member-changes.js'

type LeaveOptions = ChangeOptions & Pick<ResolvedPeerOptions, 'id' | 'clock' | 'autopilot'>

/** A peer in this thread or in another. */
interface LeavingPeer extends Pick<MemberHost, 'lifecycle'> {
  leaveGracefully(timeoutMs: number): Promise<void>
  close(): Promise<void>
}

const RETRY_MS = 100
/** The fraction of the timeout in which this peer's clients may close their sessions. */
const END_SESSIONS_SHARE = 0.25

/** Implements `peer.leave`. A call that is refused leaves the peer running. */
export async function leave(
  peer: LeavingPeer,
  options: Pick<ResolvedPeerOptions, 'protocol' | 'closeTimeoutMs' | 'clock'>,
  call: CallOptions,
): Promise<void> {
  checkCallOptions(call, callNames)
  const { signal, timeout = options.closeTimeoutMs } = call
  if (signal?.aborted) throw new ZooKeeperError('ABORTED', 'leaving: aborted by its signal', { cause: signal.reason })
  const refusal = peer.lifecycle.refusal()
  if (refusal !== undefined) throw refusal
  if (!options.protocol.reconfigEnabled)
    throw new ZooKeeperError(
      'RECONFIG_DISABLED',
      'leave() needs one of the options autopilot, join and reconfigEnabled',
    )
  const leaving = leaveAndClose(peer, timeout)
  await (signal === undefined ? leaving : awaitUntilLimit(options.clock, 'leaving', { signal }, leaving))
}

async function leaveAndClose(peer: LeavingPeer, timeoutMs: number): Promise<void> {
  try {
    await peer.leaveGracefully(timeoutMs)
  } finally {
    await peer.close()
  }
}

/** Rejects with OPERATION_TIMEOUT, or the code with which the peer has ended. */
export async function leaveGracefully(host: MemberHost, options: LeaveOptions, timeoutMs: number): Promise<void> {
  const { id, clock, autopilot } = options
  const deadline = clock.now() + timeoutMs
  const leftMs = () => Math.ceil(deadline - clock.now())
  let cause: unknown
  host.departure?.announce('draining', timeoutMs)
  // Close the sessions first: after its removal this peer may have no leader.
  await host.endSessions(timeoutMs * END_SESSIONS_SHARE)
  host.departure?.announce('leaving', leftMs())
  for (let hasServed = false; ; await nextChange(host, clock, Math.min(RETRY_MS, leftMs()))) {
    const { appliedList: list, serving } = host.core.status
    // Until this peer serves, its list may predate its own admission.
    hasServed ||= serving
    if (hasServed && hasLeft(id, host)) return
    const refusal = host.lifecycle.refusal()
    if (refusal !== undefined) throw refusal
    if (leftMs() <= 0) throw timedOut(host, timeoutMs, cause)
    const own = list.members.find(member => member.id === id)
    if (!serving || own === undefined || list.former !== undefined || (own.leaving && autopilot)) continue
    if (host.departure?.isHeard && !sameZxid(list.version, ZERO)) continue
    const change = autopilot === undefined ? { leave: [id] } : { join: [{ ...own, leaving: true }] }
    try {
      await submitChange(host, options, { ...change, version: list.version }, { timeout: leftMs() })
    } catch (error) {
      // Retry: other members, including the leader, may be leaving at the same time.
      if (leftMs() > 0) cause = error
    }
  }
}

/** Whether its removal is complete, or it is the last voter. */
export function hasLeft(id: PeerId, host: MemberHost): boolean {
  const list = committedList(host)
  if (list.former !== undefined) return false
  const voters = votersOf(list)
  const others = list.members.filter(member => member.id !== id)
  const isLast = !others.some(
    ({ id, standby, leaving }) => voters.has(id) || standby || leaving || host.departure?.leaves(id),
  )
  return isLast || others.length === list.members.length
}

function timedOut(host: MemberHost, timeoutMs: number, cause: unknown): ZooKeeperError {
  const { peer, serving, leader } = host.core.status
  const why = serving ? `its leader, peer ${leader}, has not released it` : 'it has no leader'
  const last = cause instanceof Error ? ` (${cause.message})` : ''
  const message = `peer ${peer} may still be a member ${timeoutMs} ms after it began to leave: ${why}${last}`
  return new ZooKeeperError('OPERATION_TIMEOUT', message, { cause, outcome: 'unknown' })
}
