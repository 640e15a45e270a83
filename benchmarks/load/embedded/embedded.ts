/**
 * The jobs that run inside a member of vivarium, as in an application with its own peer.
 * The CPU time of such a load is part of its server's.
 */
import type { Peer } from '../../../lib/index.ts'
import type { Load } from '../closed-loop.ts'
import type { PacedLoad } from '../paced-writes.ts'
import { type BlockingWrites, blockingWrites, type WriteDelays } from './blocking-writes.ts'
import { type BlockJob, backup, firstCheckpoint, longestBlock, watchLoop } from './blocks.ts'
import type { Broadcasts } from './broadcasts.ts'
import { type EmbeddedCalls, type EmbeddedPacedWrites, embeddedCalls, embeddedPacedWrites } from './embedded-calls.ts'
import { liveBytes } from './live-bytes.ts'
import { type LocalLoad, type LocalReads, localReads } from './local-reads.ts'
import { type MirrorReads, mirrorReads } from './mirrors.ts'
import type { Decisions, Deliveries, Messages } from './topics-and-limits.ts'

export type MemberJob =
  | EmbeddedCalls
  | EmbeddedPacedWrites
  | BlockingWrites
  | LocalReads
  | MirrorReads
  | Decisions
  | Messages
  | Broadcasts
  | BlockJob
  | { readonly kind: 'serve HTTP' }
  | { readonly kind: 'liveBytes' }

/** The result of each kind of job. */
export interface MemberResult {
  readonly calls: Load
  readonly 'paced writes': PacedLoad
  readonly 'blocking writes': WriteDelays
  readonly 'local reads': LocalLoad
  readonly 'mirror reads': LocalLoad
  readonly decisions: Load
  readonly messages: Deliveries
  readonly broadcasts: Deliveries
  readonly 'watch loop': undefined
  readonly 'longest block': number
  readonly 'first checkpoint': undefined
  readonly backup: undefined
  /** The port. */
  readonly 'serve HTTP': number
  readonly liveBytes: number
}

export function runInMember(peer: Peer, job: MemberJob): Promise<MemberResult[MemberJob['kind']]> {
  switch (job.kind) {
    case 'calls':
      return embeddedCalls(peer, job)
    case 'paced writes':
      return embeddedPacedWrites(peer, job)
    case 'blocking writes':
      return blockingWrites(peer, job)
    case 'local reads':
      return localReads(peer, job)
    case 'mirror reads':
      return mirrorReads(peer, job)
    case 'decisions':
      return import('./topics-and-limits.ts').then(({ decisions }) => decisions(peer, job))
    case 'messages':
      return import('./topics-and-limits.ts').then(({ messages }) => messages(peer, job))
    case 'broadcasts':
      return import('./broadcasts.ts').then(({ broadcasts }) => broadcasts(peer, job))
    case 'watch loop':
      return Promise.resolve(watchLoop())
    case 'longest block':
      return longestBlock()
    case 'first checkpoint':
      return firstCheckpoint(peer)
    case 'backup':
      return backup(peer, job.file)
    case 'serve HTTP':
      return import('../http.ts').then(({ serveHttp }) => serveHttp())
    case 'liveBytes':
      return liveBytes()
  }
}
