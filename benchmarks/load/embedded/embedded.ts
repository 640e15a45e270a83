/**
 * The jobs that run inside a member of vivarium, as in an application with its own peer.
 * The CPU time of such a load is part of its server's.
 */
import type { Peer } from '../../../lib/index.js'
import type { Turns } from '../../../test/zookeeper/interop/turns.js'
import type { Load } from '../closed-loop.js'
import { type BlockJob, backup, firstCheckpoint, longestBlock, watchLoop } from './blocks.js'
import { type EmbeddedCalls, embeddedCalls } from './embedded-calls.js'
import { type FeedReplay, feedReplay } from './feed-replay.js'
import { liveBytes } from './live-bytes.js'
import { type LocalLoad, type LocalReads, localReads } from './local-reads.js'
import {
  type MirrorDelivery,
  type MirrorReads,
  type MirrorSubscribers,
  mirrorReads,
  mirrorSubscribers,
} from './mirrors.js'
import { type Observables, observables } from './observables.js'
import type { Stages } from './stages.js'
import type { Decisions, Deliveries, Messages } from './topics-and-limits.js'

export type MemberJob =
  | EmbeddedCalls
  | LocalReads
  | Observables
  | MirrorReads
  | MirrorSubscribers
  | FeedReplay
  | Stages
  | Decisions
  | Messages
  | BlockJob
  | { readonly kind: 'serve HTTP' }
  | { readonly kind: 'liveBytes' }
  /** Contends for a lock. */
  | { readonly kind: 'turns'; readonly turns: Turns }

/** The result of each kind of job. */
export interface MemberResult {
  readonly calls: Load
  readonly 'local reads': LocalLoad
  /** From the call to the last subscriber, in ms, one value a change. */
  readonly observables: readonly number[]
  readonly 'mirror reads': LocalLoad
  readonly 'mirror subscribers': MirrorDelivery
  /** Changes a second. */
  readonly 'feed replay': number
  readonly stages: ReadonlyMap<string, number>
  readonly decisions: Load
  readonly messages: Deliveries
  readonly 'watch loop': undefined
  readonly 'longest block': number
  readonly 'first checkpoint': undefined
  readonly backup: undefined
  /** The port. */
  readonly 'serve HTTP': number
  readonly liveBytes: number
  readonly turns: undefined
}

export function runInMember(peer: Peer, job: MemberJob): Promise<MemberResult[MemberJob['kind']]> {
  switch (job.kind) {
    case 'calls':
      return embeddedCalls(peer, job)
    case 'local reads':
      return localReads(peer, job)
    case 'observables':
      return observables(peer, job)
    case 'mirror reads':
      return mirrorReads(peer, job)
    case 'mirror subscribers':
      return mirrorSubscribers(peer, job)
    case 'feed replay':
      return feedReplay(peer, job)
    case 'stages':
      return import('./stages.js').then(({ stages }) => stages(job))
    case 'decisions':
      return import('./topics-and-limits.js').then(({ decisions }) => decisions(peer, job))
    case 'messages':
      return import('./topics-and-limits.js').then(({ messages }) => messages(peer, job))
    case 'watch loop':
      return Promise.resolve(watchLoop())
    case 'longest block':
      return longestBlock()
    case 'first checkpoint':
      return firstCheckpoint(peer)
    case 'backup':
      return backup(peer, job.file)
    case 'serve HTTP':
      return import('../http.js').then(({ serveHttp }) => serveHttp())
    case 'liveBytes':
      return liveBytes()
    case 'turns':
      return takeTurns(peer, job.turns)
  }
}

async function takeTurns(peer: Peer, turns: Turns): Promise<undefined> {
  // Loaded only here: the recipes would count in the memory of the members.
  const service = await import('../../../test/zookeeper/interop/turns.js')
  await using client = await peer.client()
  await service.takeTurns(client, turns)
}
