/** What the code that changes the member list needs of the running peer. Each user picks its share. */
import type { Channel } from '../../client/channel/channel.js'
import type { LeadershipStatus, PeerStatus } from '../../core/peer-status.js'
import type { Logger } from '../../platform/logger.js'
import type { Lifecycle } from '../lifecycle.js'
import type { Links } from '../links/links.js'

export interface MemberHost {
  readonly core: { readonly status: PeerStatus; readonly leadership: LeadershipStatus | undefined }
  readonly lifecycle: Pick<Lifecycle, 'ended' | 'refusal'>
  readonly logger: Logger
  readonly links: Pick<Links, 'known' | 'moves' | 'answerJoinRequests'>
  channel(): Channel
  endSessions(limitMs: number): Promise<unknown>
  isServing(): boolean
  /** Calls `listener` after each change of the status. Returns a function that unsubscribes. */
  onChange(listener: () => void): () => void
}
