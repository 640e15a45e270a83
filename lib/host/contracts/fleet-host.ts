/** The boundary between a host and fleet/: what the fleet may use of the host, and what the host reads of the fleet. */
import type { Input } from '../../core/input.ts'
import type { ErrorCode } from '../../model/errors.ts'
import type { SessionId } from '../../model/ids.ts'
import type { SnapshotReader } from '../../storage/storage.ts'
import type { ZnodeHistoryService } from '../feeds/znode-history.ts'
import type { Lifecycle } from '../lifecycle.ts'
import type { GracefulStop } from '../members/graceful-stop.ts'
import type { MemberHost } from '../members/member-changes.ts'
import type { MemberOptions } from '../members/member-options.ts'
import type { ElectionWatch } from '../monitors/election-watch.ts'
import type { MemoryWatch } from '../monitors/memory-watch.ts'
import type { RecentEvents } from '../monitors/recent-events.ts'
import { NO_SIGNS_OF_LOSS } from '../status/quorum-causes.ts'
import type { SteppedCore } from '../stepped-core.ts'
import type { Loss } from './loss.ts'
import type { StoreStatus } from './store-status.ts'

/** A part that stops when the peer starts to close, such as the client port. */
export interface Endpoint {
  /** It stays open while the peer closes, as autopilot must. */
  readonly closesLast?: boolean
  open(): Promise<void>
  /** Lets its clients move to other peers, within `limitMs`. Undefined if it has none. */
  drain?(limitMs: number): Promise<void> | undefined
  /** Resolves when its resources are released. */
  close(): Promise<void>
}

/** `PeerHost` implements it, and describes each member. */
export interface FleetHost extends MemberHost {
  readonly core: Omit<SteppedCore, 'step'>
  readonly lifecycle: Pick<Lifecycle, 'state' | 'ended' | 'refusal'>
  readonly gracefulStop: Pick<GracefulStop, 'span'>
  readonly monitors: {
    readonly recentEvents: Pick<RecentEvents, 'otherEnsemble'>
    readonly elections: Pick<ElectionWatch, 'discount'>
    readonly memory: Pick<MemoryWatch, 'resident'>
  }
  readonly znodeHistory: Pick<ZnodeHistoryService, 'image' | 'isForOthers'> | undefined
  readonly memberOptions: Pick<MemberOptions, 'safe' | 'recorded'>
  readonly hasStopped: boolean
  embeddedSessions(): ReadonlySet<SessionId>
  snapshot(): Promise<SnapshotReader>
  push(input: Input): void
  publish(): void
  openEndpoint(endpoint: Endpoint): Promise<void>
  close(): Promise<void>
  abandon(): void
  applyForExit(): void
  fail(code: ErrorCode, message: string): void
  failAsLeftOut(code: ErrorCode, message: string): void
}

/** The parts of fleet/ write these fields, and then call `publish`. The host reads them. */
export class FleetStatus {
  /** Set with the option `store`. */
  store: StoreStatus | undefined
  /** Set while the members that answer can form no quorum. */
  loss: Loss | undefined
  /** Set by a peer with `join` that has no leader. */
  signsOfLoss = NO_SIGNS_OF_LOSS

  /** The peer serves, so its quorum is not lost. */
  served(): void {
    this.signsOfLoss = NO_SIGNS_OF_LOSS
  }
}
