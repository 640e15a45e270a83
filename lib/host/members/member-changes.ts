/**
 * Submits a change of members from a peer of any role, with all permissions.
 * Each change opens and closes its own session. Timeouts use the peer's clock.
 */
import { changeMembers } from '../../client/calls/reconfigure.ts'
import type { Channel } from '../../client/channel/channel.ts'
import { Session } from '../../client/session/session.ts'
import { Watches } from '../../client/streams/watches.ts'
import { badArguments, type CallOptions, resolveClientOptions } from '../../client/values/client-options.ts'
import type { Input } from '../../core/input.ts'
import type { PeerId } from '../../model/ids.ts'
import type { Member } from '../../model/members/ensemble-config.ts'
import type { DynamicConfig, MemberChange } from '../../model/members/member-list.ts'
import { RELINK_MS } from '../../model/timing.ts'
import type { Clock } from '../../platform/clock.ts'
import type { Logger } from '../../platform/logger.ts'
import { waitFor } from '../../platform/waits.ts'
import type { StoreStatus } from '../contracts/store-status.ts'
import type { Lifecycle } from '../lifecycle.ts'
import type { Links } from '../links/links.ts'
import type { ResolvedPeerOptions } from '../options/peer-options.ts'
import { judgeEnd } from '../process-end.ts'
import type { SteppedCore } from '../stepped-core.ts'
import type { Departures } from './departures.ts'

/** What the code that changes the member list needs of the running peer. */
export interface MemberHost {
  readonly core: Pick<SteppedCore, 'status' | 'leadership' | 'liveness'>
  readonly lifecycle: Pick<Lifecycle, 'ended' | 'refusal'>
  readonly logger: Logger
  readonly links: Pick<Links, 'all' | 'known' | 'moves' | 'neighbours' | 'answerJoinRequests'>
  /** Undefined without the option `autopilot`. */
  readonly departure?: Departures | undefined
  readonly store?: StoreStatus | undefined
  channel(options?: { readonly isInternal: boolean }): Channel
  isServing(): boolean
  /** Calls `listener` after each change of the status. Returns a function that unsubscribes. */
  onChange(listener: () => void): () => void
}

export type ChangeOptions = Pick<ResolvedPeerOptions, 'random' | 'transport'>

interface ChangeCall extends CallOptions {
  /** Runs when the session is open. If it rejects, the change is not sent. */
  readonly confirm?: (() => Promise<void>) | undefined
}

/**
 * Resolves with the new list, or a later one, when the former voters are no longer needed.
 * Rejects as `peer.reconfigure` does, by default after 30 s. It never retries a request.
 */
export function submitChange(
  host: Pick<MemberHost, 'channel'>,
  options: ChangeOptions,
  change: MemberChange,
  call: ChangeCall = {},
): Promise<DynamicConfig> {
  return submitOver(host.channel({ isInternal: true }), options, change, call)
}

/** The same over a channel, which may lead to another thread. */
export async function submitOver(
  channel: Channel,
  { random, transport }: ChangeOptions,
  change: MemberChange,
  { signal, timeout, confirm }: ChangeCall,
): Promise<DynamicConfig> {
  const foreign = foreignEntry(change, transport)
  if (foreign !== undefined) {
    const why = transport && `${foreign.address} is no address of this transport, whose own is ${transport.address}`
    throw badArguments(`reconfigure: member ${foreign.id}: ${why ?? 'this peer was opened without a transport'}`)
  }
  const session = new Session(channel, resolveClientOptions({ timeout: timeout && Math.ceil(timeout) }), random)
  const scope = session.scope(signal, timeout)
  await session.open(new Watches(session), scope)
  const send = () => changeMembers(session, change, scope)
  // Closing needs a quorum, so the caller does not wait for it.
  return (confirm?.().then(send) ?? send()).finally(() => void session.close())
}

/** The newest list that this peer knows to be committed. A removed member may hear of it only from another's view. */
export function committedList({ core, links }: Pick<MemberHost, 'core' | 'links'>): DynamicConfig {
  return links.known.committed ?? core.status.appliedList
}

/**
 * Whether the links hint at the end of a member's process. That suffices for a change which a quorum commits, and to
 * end a wait. A partition is only silent, and gives no hint.
 * @param awayMs for how long it has been away. A process that runs has replaced a closed link after `RELINK_MS`.
 */
export function seemsEnded({ links, store }: Pick<MemberHost, 'links' | 'store'>, id: PeerId, awayMs = 0): boolean {
  const errors = links.neighbours.errorsOf(id)
  const isVacant = errors.some(error => error.isVacant || (error.health === 'member-down' && awayMs >= RELINK_MS))
  return judgeEnd({ address: isVacant ? 'vacant' : 'silent', store: store && {} }) !== 'none'
}

/** Resolves after the next change of the status, or after `limitMs`. */
export function nextChange(host: MemberHost, clock: Clock, limitMs: number): Promise<void> {
  if (host.lifecycle.ended) return Promise.resolve()
  return waitFor<void>(
    clock,
    { ms: limitMs },
    () => {},
    resolve => host.onChange(resolve),
  )
}

/**
 * Validates a client's reconfig against facts that the core lacks: this peer is standalone, or cannot dial an address.
 * An invalid request is rewritten so that it fails in order with the client's other requests.
 */
export function screened(
  input: Input,
  { transport, protocol, reconfigRequested }: Pick<ResolvedPeerOptions, 'transport' | 'protocol' | 'reconfigRequested'>,
): Input {
  if (input.kind !== 'request' || input.request.kind !== 'reconfig') return input
  if (reconfigRequested && !protocol.reconfigEnabled)
    return { ...input, request: { kind: 'invalid', code: 'UNIMPLEMENTED' } }
  const { change = {} } = input.request
  if (foreignEntry(change, transport) === undefined) return input
  return { ...input, request: { kind: 'reconfig', change: { ...change, malformed: 'BAD_ARGUMENTS' } } }
}

function foreignEntry(
  { join = [], members = join }: MemberChange,
  transport: ChangeOptions['transport'],
): Member | undefined {
  return members.find(({ address }) => transport?.understands(address) !== true)
}
