/**
 * Creates the parts of a running peer and connects them: storage, links, clients, checkpoints, snapshots, audit.
 *
 * No part decides what to do next. A part tells the core by an input, and an effect of the core calls a part
 * (perform.ts).
 */

import type { Input } from '../core/input.js'
import type { PeerStatus } from '../core/peer-status.js'
import type { Replica } from '../core/replica.js'
import type { ErrorCode } from '../model/errors.js'
import type { ClientId, SessionId } from '../model/ids.js'
import type { HistorySummary } from '../model/messages/log-summary.js'
import type { LookUpRequest } from '../model/messages/request.js'
import type { ResponseAt } from '../model/messages/response.js'
import { Authenticator } from '../platform/auth/authenticator.js'
import type { Logger } from '../platform/logger.js'
import { systemPoolProbe } from '../platform/pool-probe.js'
import { LeaderSpans } from '../platform/tracing/leader-spans.js'
import type { Storage } from '../storage/storage.js'
import { Alarm } from './alarm.js'
import { BackupService } from './backup/backup-service.js'
import { Audit } from './clients/audit.js'
import { LocalChannels } from './clients/local-channel.js'
import { RootAccess } from './clients/root-access.js'
import { SubtreeFeeds } from './feeds/subtree-feeds.js'
import { ZnodePast } from './feeds/znode-history.js'
import { Links } from './links/links.js'
import { Checkpointer } from './log/checkpointer.js'
import { DiskSpace } from './log/disk-space.js'
import { HistorySender } from './log/log-sender.js'
import { LogWriter } from './log/log-writer.js'
import type { RecoveredPeer } from './log/recovery.js'
import { SnapshotReceiver } from './log/snapshot-receiver.js'
import { watchHistory } from './log/unreadable-log.js'
import { screened } from './members/member-changes.js'
import { Meters } from './metrics/meters.js'
import { accessOf, schemesOf } from './options/auth-options.js'
import type { ResolvedPeerOptions } from './options/peer-options.js'
import type { PerformPorts } from './perform.js'
import { CommitWatch } from './status/commit-watch.js'
import { LeaderLog } from './status/leader-log.js'
import type { Inspect } from './status/peer-inspection.js'
import { ProposalSizes } from './status/proposal-sizes.js'
import { Symptoms } from './status/recent-events.js'
import { RoleHistory } from './status/role-history.js'
import { StallWatch } from './status/stall-watch.js'
import type { UpgradeReport } from './status/upgrade-report.js'

/** What the parts need from their peer. */
export interface PartsOwner {
  readonly options: ResolvedPeerOptions
  readonly storage: Storage
  readonly recovered: RecoveredPeer
  readonly logger: Logger
  readonly replica: () => Replica
  readonly upgrade: () => UpgradeReport
  readonly inspect: Inspect
  readonly loggedHistory: () => HistorySummary
  /** The end of the core's lease on the session of an embedded client. */
  heldUntil(session: SessionId): number | undefined
  /** Answers an embedded client's look-up without a turn. Undefined if it needs one. */
  lookUp(client: ClientId, request: LookUpRequest): ResponseAt | undefined
  /** Queues an input for the next turn of the core. */
  push(input: Input): void
  /** False when the peer has too much to do, or has stopped. */
  offer(input: Input): boolean
  /** The status of the peer has changed. */
  changed(): void
  statusChanged(status: PeerStatus): void
  /** The core has ended. With an error, the peer has failed. */
  stop(error: { readonly code: ErrorCode; readonly message: string } | undefined): void
}

export class PeerParts {
  readonly audit: Audit
  readonly rootAccess: RootAccess
  readonly channels: LocalChannels
  readonly feeds: SubtreeFeeds
  /** Undefined without `historyKept`. */
  readonly past: ZnodePast | undefined
  readonly links: Links
  readonly checkpointer: Checkpointer
  readonly snapshots: SnapshotReceiver
  readonly history: HistorySender
  readonly log: LogWriter
  readonly space: DiskSpace
  readonly commits: CommitWatch
  readonly stalls: StallWatch
  readonly proposalSizes = new ProposalSizes()
  readonly symptoms: Symptoms
  readonly roles: RoleHistory
  readonly spans = new LeaderSpans()
  /** Undefined with `metrics: false`. */
  readonly meters: Meters | undefined
  readonly alarm: Alarm
  /** Where the effects of the core go. */
  readonly ports: PerformPorts

  constructor(owner: PartsOwner) {
    const { options, storage, recovered, logger } = owner
    const push = (input: Input) => owner.push(input)
    const [access, authenticator] = [accessOf(options), new Authenticator(schemesOf(options))]
    this.symptoms = new Symptoms(options.clock)
    this.roles = new RoleHistory(options.clock)
    const meters = options.metrics ? new Meters(options.clock) : undefined
    this.meters = meters
    this.audit = new Audit({
      peer: options.id,
      access,
      listener: options.audit,
      wall: () => options.clock.wall(),
      logger: logger,
    })
    this.rootAccess = new RootAccess({
      access,
      authenticator,
      audit: this.audit,
      rootAcl: () => owner.replica().tree.get('/')!.acl,
    })
    const { replica } = owner
    this.past = storage.znodeHistory && new ZnodePast({ store: () => storage.znodeHistory!, replica, access })
    this.feeds = new SubtreeFeeds({
      storage,
      replica: owner.replica,
      log: owner.loggedHistory,
      logGrown: () => this.log.grown(),
      afterLoop: callback => options.clock.afterLoop(callback),
      push,
      access,
      logger,
    })
    const backups = new BackupService({
      ensemble: options.ensemble,
      clock: options.clock,
      logger,
      access,
      permits: ({ identities, address }) => this.rootAccess.refusalOf('backup', identities, address) === undefined,
      checkpoint: () => this.checkpointer.take().then(() => storage.readSnapshot()),
    })
    this.channels = new LocalChannels({
      peerReads: {
        backups,
        upgrade: owner.upgrade,
        inspect: owner.inspect,
        afterLoop: next => options.clock.afterLoop(next),
      },
      followSubtree: (...feed) => this.feeds.follow(...feed),
      past: this.past,
      offer: input => owner.offer(screened(input, options)),
      push,
      clock: options.clock,
      heldUntil: session => owner.heldUntil(session),
      lookUp: (client, request) => owner.lookUp(client, request),
      logger: logger,
      dataBytesMax: options.protocol.dataBytesMax,
      audit: this.audit,
      authenticator,
      enforceAuthSchemes: options.enforceAuthSchemes,
    })
    watchHistory(recovered, { storage, logger, input: push, symptoms: this.symptoms })
    this.checkpointer = new Checkpointer({
      clock: options.clock,
      storage,
      input: input => {
        if (input.kind === 'checkpointed') meters?.log.checkpointed()
        push(input)
      },
      logBytes: options.checkpointLogBytes,
      past: this.past,
    })
    this.links = new Links({
      options,
      incarnation: recovered.identity.place ?? recovered.identity.incarnation,
      logger: logger,
      members: recovered.members,
      storage,
      listCommitted: () => push({ kind: 'listCommitted' }),
      linked: (peer, link, protocol) => push({ kind: 'linked', peer, link, protocol }),
      unlinked: (peer, link) => {
        this.snapshots.linkClosed(link)
        this.history.linkClosed(link)
        push({ kind: 'unlinked', peer, link })
      },
      message: (link, message) => push({ kind: 'message', link, message }),
      snapshots: {
        begin: link => this.snapshots.begin(link),
        chunk: (link, bytes) => this.snapshots.chunk(link, bytes),
        end: link => this.snapshots.end(link),
      },
      changed: () => owner.changed(),
    })
    this.snapshots = new SnapshotReceiver({
      storage,
      checkpointSettled: () => this.checkpointer.settled(),
      pause: link => this.links.pause(link),
      resume: link => this.links.resume(link),
    })
    this.history = new HistorySender({
      storage,
      send: (link, message) => this.links.stream(link, message),
      drained: link => this.links.drained(link),
      logGrown: () => this.log.grown(),
      disconnect: (link, reason) => this.links.disconnect(link, reason),
      input: push,
    })
    const probe = options.poolProbe ?? systemPoolProbe()
    this.commits = new CommitWatch({ clock: options.clock, probe, logger: logger })
    this.stalls = new StallWatch({ clock: options.clock, logger, probe, protocol: options.protocol })
    this.log = new LogWriter({
      storage,
      writing: group => {
        const durable = this.commits.begin()
        meters?.log.writing()
        return () => {
          durable()
          this.proposalSizes.logged(group)
        }
      },
      installSnapshot: effect => this.snapshots.install(effect),
      completed: input => {
        push(input)
        if (input.kind !== 'logged') return
        meters?.log.logged(input.op)
        this.checkpointer.review()
      },
    })
    this.space = new DiskSpace({
      freeBytes: storage.freeBytes?.bind(storage),
      volumeBytes: storage.volumeBytes?.bind(storage),
      clock: options.clock,
      logger: logger,
      input: push,
      changed: () => owner.changed(),
      freeBytesMin: options.diskFreeBytesMin,
    })
    const leaderLog = new LeaderLog(logger)
    this.alarm = new Alarm(options.clock, () => push({ kind: 'tick' }))
    this.ports = {
      links: this.links,
      log: this.log,
      checkpointer: this.checkpointer,
      history: this.history,
      channels: this.channels,
      feeds: this.feeds,
      past: this.past,
      logger: logger,
      audit: this.audit,
      spans: this.spans,
      meters,
      statusChanged: status => {
        this.channels.serving(status.serving, status.confirming)
        this.feeds.serving(status.serving)
        if (status.serving) this.checkpointer.review()
        this.links.follow(status)
        leaderLog.statusChanged(status)
        this.roles.statusChanged(status)
        owner.statusChanged(status)
      },
      wakeAt: at => this.alarm.set(at),
      stop: error => owner.stop(error),
    }
  }
}
