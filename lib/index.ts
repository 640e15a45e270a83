/** The public API of `vivarium`. Each name is documented where it is declared. */

export type { ClientHistory } from './client/api/history.js'
export type { ClientMembers } from './client/api/members.js'
export type { ClientReads, Data, WalkedZnode } from './client/api/reads.js'
export type { ClientSession } from './client/api/session.js'
export type { ClientStreams } from './client/api/streams.js'
export type {
  ClientWrites,
  CreateOptions,
  DeleteOptions,
  SetOptions,
  UpsertOptions,
  VersionOptions,
} from './client/api/writes.js'
export type { ReadOptions } from './client/calls/freshness.js'
export type {
  HistoryOptions,
  PastData,
  PastStat,
  RestoreOptions,
  ZnodeChange,
  ZnodeDiff,
} from './client/calls/history.js'
export type { ReconfigureOptions } from './client/calls/reconfigure.js'
export type { Transaction, TransactOptions } from './client/calls/transact.js'
export type {
  CheckStep,
  Created,
  CreateStep,
  CreateStepOptions,
  DeleteStep,
  GetChildrenStep,
  GetStep,
  MultiOpStep,
  MultiReadResults,
  ReadChildren,
  ReadOp,
  ReadValue,
  SetStep,
  VersionOption,
} from './client/calls/transaction.js'
export { type MultiOp, type MultiResults, op } from './client/calls/transaction.js'
export type { CreateInTransaction, TransactionView } from './client/calls/transaction-view.js'
export { Client } from './client/client-class.js'
export { durable } from './client/durable.js'
export type { FolderChange, FolderPass, FolderProblem } from './client/folder/folder-sync.js'
export { type SyncFolderOptions, syncFolder } from './client/folder/sync-folder.js'
export type { Mirror, MirrorOptions, MirrorState } from './client/mirror/mirror.js'
export type { MirroredZnode } from './client/mirror/mirror-copy.js'
export type { MirrorSnapshot } from './client/mirror/mirror-snapshot.js'
export type { ClientState, SessionInfo } from './client/session/session-types.js'
export type { Explanation, Settings } from './client/settings/live-settings.js'
export { type Defaults, type SettingsOptions, settings } from './client/settings/settings.js'
export type { SharedMapOptions, SharedOptions } from './client/shared/open-shared.js'
export { type SchemaWithInput, sharedMap, sharedValue } from './client/shared/shared.js'
export type { SharedMap, SharedMapView } from './client/shared/shared-map.js'
export type { SharedValue, SharedValueView } from './client/shared/shared-value.js'
export type { SharedZnodes } from './client/shared/shared-znodes.js'
export type {
  ChangeRecord,
  ChangesOptions,
  FeedChange,
  FeedRecord,
  FeedZnode,
  ResynchronisedRecord,
  SnapshotRecord,
  TransactionRecord,
} from './client/streams/changes.js'
export {
  type IterateOptions,
  type IterateSource,
  iterate,
  Overflow,
  type SlowReader,
} from './client/streams/slow-subscribers.js'
export type {
  ChildrenState,
  DataState,
  ExistsState,
  StateOptions,
  StateOrigin,
  SubtreeState,
  SubtreeZnode,
  Validity,
  ZnodeEvent,
} from './client/streams/streams.js'
export type { CallOptions, ClientOptions } from './client/values/client-options.js'
export { type Codec, json, makeCodec, raw, text } from './client/values/codec.js'
export type { DeepReadonly, Frozen, FrozenArray } from './client/values/frozen.js'
export { type SchemaResult, type StandardIssue, type StandardSchema, withSchema } from './client/values/schema.js'
export type { Stat } from './client/values/stat.js'
export type { ZnodeHandle } from './client/znode-handle.js'
export type { FirstStartWait, ListChangeWait, PeerPhase } from './core/peer-status.js'
export type { BackupSummary } from './host/backup/backup-check.js'
export type { BackupOptions, BackupStream } from './host/backup/take-backup.js'
export type { AuditEvent, AuditListener } from './host/clients/audit.js'
export type { ReplicaView, ViewedZnode } from './host/clients/replica-view.js'
export type { LifecycleState } from './host/lifecycle.js'
export type {
  DistributionMetric,
  DistributionSample,
  Metric,
  MetricLabels,
  MetricName,
  Metrics,
  MetricType,
  SampleLabels,
  ValueMetric,
  ValueSample,
} from './host/metrics/catalog.js'
export type { MetricsOptions } from './host/metrics/metrics-options.js'
export type { CommitTimes } from './host/monitors/commit-watch.js'
export type { StallTimes } from './host/monitors/stall-watch.js'
export type { AuthOptions } from './host/options/auth-options.js'
export type { AutopilotOptions } from './host/options/autopilot-options.js'
export type { AdminServerOptions, ClientPortOptions } from './host/options/client-port-options.js'
export type { FindSeeds, JoinOptions } from './host/options/join-options.js'
export type { PeerOptions } from './host/options/peer-options.js'
export type { StoreOptions } from './host/options/store-options.js'
export type { PortAddress } from './host/running-peer.js'
export type { AutopilotReport, MemberReport, StatusReport } from './host/status/status-report.js'
export {
  type ErrorCode,
  type ErrorDetails,
  hasCode,
  type Outcome,
  type ReplyCode,
  type SchemaIssue,
  ZooKeeperError,
  zookeeperCodes,
} from './model/errors.js'
export type { Health, HealthCause, HealthCode, StopSafety } from './model/health-causes.js'
export type { Brand, PeerId } from './model/ids.js'
export type { MemberRole, Stay } from './model/members/ensemble-config.js'
export type { MemberEntries, MemberList, MemberOptions } from './model/members/member-entries.js'
export type { RoleName } from './model/messages/messages.js'
export type { ClientIdentity } from './model/messages/response.js'
export type { SpanOutcome } from './model/messages/span-events.js'
export type { NumberOptions, SwitchOptions } from './model/option-types.js'
export type { Random } from './model/random.js'
export {
  type Acl,
  type AclEntry,
  CREATOR_ALL_ACL,
  type Identities,
  type Identity,
  type IdScheme,
  OPEN_ACL_UNSAFE,
  Permission,
  READ_ACL_UNSAFE,
} from './model/tree/acl.js'
export { cbor, Peer, type PeerOpening, start } from './peer.js'
export type { AuthScheme, ConnectionInfo, ProvedByConnection } from './platform/auth/auth-scheme.js'
export type { Certificates, ClientSaslOptions, ClientTlsOptions, TlsSource } from './platform/auth/client-tls.js'
export { digestOf } from './platform/auth/digest.js'
export type { SaslCredentials } from './platform/auth/digest-md5.js'
export type { ClientClock, Clock } from './platform/clock.js'
export {
  consoleLogger,
  type LogFields,
  type Logger,
  type LogLevel,
  type PinoLike,
  pinoLogger,
} from './platform/logger.js'
export type { Stall } from './platform/suspend-aware-clock.js'
export type { CallOperation, CallSpan, CommonSpan, LeaderSpan, SpanError } from './platform/tracing/spans.js'
export type { Connection, ConnectionHandlers, RefusedConnection, Transport } from './platform/transport/transport.js'
export type { StartOptions } from './start/start-options.js'
export type { StartedClient } from './start/started-client.js'
export type { Storage } from './storage/storage.js'
export type { HistoryKept } from './storage/znode-history.js'
export { connect } from './zookeeper/client/connect.js'
export type { ConnectOptions, ConnectTlsOptions } from './zookeeper/client/connect-options.js'
