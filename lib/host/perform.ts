/**
 * Performs the effects of the core, with one switch over all of them. It decides nothing and waits for nothing. What
 * completes later comes back through the inbox.
 */
import type { Effect } from '../core/effect.js'
import type { PeerStatus } from '../core/peer-status.js'
import { unreachable } from '../model/invariant.js'
import type { Logger } from '../platform/logger.js'
import type { LeaderSpans } from '../platform/tracing/leader-spans.js'
import type { Audit } from './clients/audit.js'
import type { LocalChannels } from './clients/local-channel.js'
import type { SubtreeFeeds } from './feeds/subtree-feeds.js'
import type { ZnodePast } from './feeds/znode-history.js'
import type { Links } from './links/links.js'
import type { Checkpointer } from './log/checkpointer.js'
import type { HistorySender } from './log/log-sender.js'
import type { LogWriter } from './log/log-writer.js'
import type { Meters } from './metrics/meters.js'

type Stop = Extract<Effect, { readonly kind: 'stop' }>

export interface PerformPorts {
  readonly links: Pick<Links, 'send' | 'disconnect'>
  readonly log: Pick<LogWriter, 'submit'>
  readonly checkpointer: Pick<Checkpointer, 'submit'>
  readonly history: Pick<HistorySender, 'sendHistory' | 'sendSnapshot'>
  readonly channels: Pick<LocalChannels, 'perform'>
  readonly feeds: Pick<SubtreeFeeds, 'followed' | 'applied'>
  /** Undefined without `historyKept`. */
  readonly past: Pick<ZnodePast, 'restart' | 'add'> | undefined
  readonly logger: Logger
  readonly audit: Pick<Audit, 'decided'>
  readonly spans: Pick<LeaderSpans, 'perform'>
  /** Undefined with `metrics: false`. */
  readonly meters: Meters | undefined
  readonly statusChanged: (status: PeerStatus) => void
  readonly wakeAt: (monotonicMs: number) => void
  readonly stop: (error: Stop['error']) => void
}

export function perform(effect: Effect, ports: PerformPorts): void {
  const { meters } = ports
  switch (effect.kind) {
    case 'reply':
      meters?.requests.answered(
        effect.client,
        effect.cxid,
        effect.response.kind === 'error' ? effect.response.code : undefined,
      )
      ports.channels.perform(effect)
      return
    case 'fail':
      meters?.requests.answered(effect.client, effect.cxid, effect.code)
      ports.channels.perform(effect)
      return
    case 'notify':
      meters?.requests.notified()
      ports.channels.perform(effect)
      return
    case 'attached':
    case 'detachClient':
      ports.channels.perform(effect)
      return
    case 'send':
      if (effect.message.kind === 'diff') meters?.roles.giving('diff')
      ports.links.send(effect.link, effect.message)
      return
    case 'append':
      meters?.log.appending(effect.op, effect.proposals)
      ports.log.submit(effect)
      return
    case 'truncate':
    case 'installSnapshot':
      meters?.roles.taking(effect.kind === 'truncate' ? 'truncate' : 'snapshot')
      ports.log.submit(effect)
      return
    case 'saveEpochs':
      ports.log.submit(effect)
      return
    case 'checkpoint':
      meters?.log.checkpointing()
      ports.checkpointer.submit(effect)
      return
    case 'sendHistory':
      ports.history.sendHistory(effect)
      return
    case 'sendSnapshot':
      meters?.roles.giving('snapshot')
      ports.history.sendSnapshot(effect)
      return
    case 'disconnect':
      ports.links.disconnect(effect.link, effect.reason)
      return
    case 'wakeAt':
      ports.wakeAt(effect.at)
      return
    case 'statusChanged':
      meters?.roles.statusChanged(effect.status)
      ports.statusChanged(effect.status)
      return
    case 'report':
      ports.logger[effect.level](effect.message)
      return
    case 'audit':
      ports.audit.decided(effect.event)
      return
    case 'spanBegan':
    case 'spanEnded':
      ports.spans.perform(effect)
      return
    case 'followed':
      ports.feeds.followed(effect.replaced)
      if (effect.replaced) ports.past?.restart()
      return
    case 'applied':
      ports.feeds.applied(effect)
      return
    case 'replaced':
      ports.past?.add(effect.states)
      return
    case 'stop':
      ports.stop(effect.error)
      return
    default:
      unreachable(effect)
  }
}
