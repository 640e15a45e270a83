/** The read-only view of a running peer. Status, health, inspection, metrics and four-letter words all read from it. */
import type { Zxid } from '../../model/zxid.js'
import type { StorageSizes } from '../../storage/storage.js'
import type { Lifecycle } from '../lifecycle.js'
import type { Links } from '../links/links.js'
import type { DiskSpace } from '../log/disk-space.js'
import type { Meters } from '../metrics/meters.js'
import type { ResolvedPeerOptions } from '../options/peer-options.js'
import type { SteppedCore } from '../stepped-core.js'
import type { AutopilotReport } from './autopilot-report.js'
import type { CommitWatch } from './commit-watch.js'
import type { ProposalSizes } from './proposal-sizes.js'
import type { Symptoms } from './recent-events.js'
import type { RoleHistory } from './role-history.js'
import type { StallWatch } from './stall-watch.js'

export interface StatusSource {
  readonly options: Pick<
    ResolvedPeerOptions,
    'id' | 'ensemble' | 'config' | 'protocol' | 'clock' | 'dataDir' | 'clientPort' | 'watchesWarnAbove'
  >
  readonly core: Omit<SteppedCore, 'step' | 'lookUp'>
  readonly lifecycle: Pick<Lifecycle, 'state' | 'error' | 'ended'>
  readonly links: Pick<Links, 'state' | 'known' | 'silenceOf' | 'causeOf'>
  readonly monitors: {
    readonly space: Pick<DiskSpace, 'low' | 'freeBytes' | 'freeBytesMin'>
    readonly commits: Omit<CommitWatch, 'begin'>
    readonly stalls: Pick<StallWatch, 'times' | 'causes' | 'awakeMs'>
    readonly symptoms: Pick<Symptoms, 'causes'>
    readonly roles: Pick<RoleHistory, 'changes'>
    readonly proposalSizes: Pick<ProposalSizes, 'of'>
    readonly meters: Pick<Meters, 'read'> | undefined
  }
  readonly clientCount: number
  /** The damage that was found at startup. It may have been repaired since. */
  readonly damage: string | undefined
  /** The error that the application's logger threw. */
  readonly loggerFailure: unknown
  readonly autopilot: AutopilotReport | undefined
  /** Whether reads are current. Also false right after a stall, before the core has processed it. */
  isServing(): boolean
  /** Bytes on disk; 0 for a storage without a disk. */
  storageSizes(): Promise<StorageSizes>
  /** The zxid and time of the last transaction in the last checkpoint. Undefined if there is no checkpoint. */
  lastCheckpoint(): Promise<{ readonly zxid: Zxid; readonly time: number } | undefined>
}
