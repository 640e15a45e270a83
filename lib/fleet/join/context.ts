/** What the parts of joining share, at each stage of a peer. */

import type { FleetHost, FleetStatus } from '../../host/contracts/fleet-host.ts'
import type {
  JoinResponse,
  MemberState,
  PeerDescription,
  SendRequest,
  StoredJoinState,
} from '../../host/contracts/join-messages.ts'
import type { ResolvedPeerOptions } from '../../host/options/peer-options.ts'
import type { HealthCause } from '../../model/health-causes.ts'
import type { PeerId } from '../../model/ids.ts'
import type { Epochs } from '../../model/messages/log-summary.ts'
import type { Logger } from '../../platform/logger.ts'
import type { DataLocation } from '../../storage/storage.ts'
import type { Discover } from './discovery.ts'
import type { JoinListener } from './exchange.ts'
import type { Joined, JoinState } from './join-state.ts'

/** What a peer with the option `store` does before it opens. fleet/store/ implements it. */
export interface JoinStore {
  /** Names this process. It is known after the first `read`. */
  readonly process: string | undefined
  readonly node?: string | undefined
  readonly hasRecord: boolean
  /** Why no new fleet may begin in this store. It is known after the first `read`. */
  readonly whyNotNew?: string | undefined
  /** Reads the record, whose addresses discovery then has. Resolves with the reason if it cannot. */
  read(signal: AbortSignal): Promise<HealthCause | undefined>
  /** When no member serves: begins or restores the fleet, or says why not. Undefined if the store does not decide. */
  begin(context: JoiningContext, view: FleetView, signal: AbortSignal): Promise<Outcome | undefined>
  /** Why this peer must not join the fleet that serves at this address: that one may use another store. */
  refusal(
    requester: Pick<MemberContext, 'options' | 'sendRequest'>,
    at: string,
    list: MemberState['list'],
    signal: AbortSignal,
  ): Promise<HealthCause | undefined>
  /** Resolves when the record has this process, or with the reason why the directory must be set aside. */
  register(context: OpeningContext, member: Required<StoredJoinState>, isReturning: boolean): Promise<Stale | undefined>
}

/** What a query has found: the members, and the outcome at each address. */
export interface FleetView {
  readonly members: readonly MemberState[]
  readonly answers: ReadonlyMap<string, JoinResponse>
}

/** The result of an attempt to join: an id and a member list, or the reason to wait. */
export type Outcome = Joined | HealthCause

/**
 * - `displaced`: another directory has the member's id, or its ensemble has ended and lost none of its writes.
 * - `superseded`: a recovery has replaced its ensemble.
 */
export type Stale = 'displaced' | 'superseded'

/** A peer that looks for its id and member list. */
export interface OpeningContext {
  readonly options: ResolvedPeerOptions
  readonly location: DataLocation
  readonly listener: JoinListener
  readonly discover: Discover
  readonly store?: JoinStore | undefined
  readonly logger: Logger
  /** Gets the committed lists of the store and of other members, which may show that the directory is an old copy. */
  readonly listFound: (list: MemberState['list']) => void
  /** Called when the peer begins to look for the others, and after each attempt that leaves it without an id. */
  readonly waiting: ((cause: HealthCause) => void) | undefined
}

/** A peer whose directory has no member list. */
export interface JoiningContext extends OpeningContext {
  readonly state: JoinState
  readonly data: EarlierData | undefined
  /** A function, because the port may be known only once the peer listens. */
  readonly self: () => PeerDescription
  readonly sendRequest: SendRequest
}

/**
 * A data directory that has data but has never joined: it was restored, or it ran with a fixed list.
 * It keeps its id, and the voter set stays the one that committed its data.
 */
export interface EarlierData {
  readonly id: PeerId
  readonly incarnation: string
  readonly epochs: Epochs
}

/** A peer that runs. */
export interface MemberContext {
  readonly options: ResolvedPeerOptions
  readonly host: FleetHost
  readonly fleetStatus: FleetStatus
  readonly discover: Discover
  readonly self: PeerDescription
  readonly sendRequest: SendRequest
  /** Aborts when the peer closes or fails. */
  readonly signal: AbortSignal
}
