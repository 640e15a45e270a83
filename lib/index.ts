/** The public API of `vivarium`. Each name is documented where it is declared. */

export type { ClientHistory } from './client/api/history.ts'
export type { ClientMembers } from './client/api/members.ts'
export type { ClientReads, Data, WalkedZnode } from './client/api/reads.ts'
export type { ClientSession } from './client/api/session.ts'
export type { ClientStreams } from './client/api/streams.ts'
export type {
  ClientWrites,
  CreateOptions,
  DeleteOptions,
  SetOptions,
  UpsertOptions,
  VersionOptions,
} from './client/api/writes.ts'
export type { ReadOptions } from './client/calls/freshness.ts'
export type {
  HistoryOptions,
  PastData,
  PastStat,
  RestoreOptions,
  ZnodeChange,
  ZnodeDiff,
} from './client/calls/history.ts'
export type { ReconfigureOptions } from './client/calls/reconfigure.ts'
export type { Transaction, TransactOptions } from './client/calls/transact.ts'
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
} from './client/calls/transaction.ts'
export { type MultiOp, type MultiResults, op } from './client/calls/transaction.ts'
export type { CreateInTransaction, TransactionView } from './client/calls/transaction-view.ts'
export { Client } from './client/client-class.ts'
export { durable } from './client/durable.ts'
export type { FolderChange, FolderPass, FolderProblem } from './client/folder/folder-sync.ts'
export { type SyncFolderOptions, syncFolder } from './client/folder/sync-folder.ts'
export type { Mirror, MirrorOptions, MirrorState } from './client/mirror/mirror.ts'
export type { MirroredZnode } from './client/mirror/mirror-copy.ts'
export type { MirrorSnapshot } from './client/mirror/mirror-snapshot.ts'
export type { ClientState, SessionInfo } from './client/session/session-types.ts'
export type { ChangeOptions, ResetOptions, SettingsKey, SettingsKeys } from './client/settings/change-options.ts'
export type { Explanation, Settings, SettingsChange } from './client/settings/live-settings.ts'
export { type Defaults, type SchemaInput, type SettingsOptions, settings } from './client/settings/settings.ts'
export type { SharedMapOptions, SharedOptions } from './client/shared/open-shared.ts'
export { type SchemaWithInput, sharedMap, sharedValue } from './client/shared/shared.ts'
export type { SharedMap, SharedMapView } from './client/shared/shared-map.ts'
export type { SharedValue, SharedValueView } from './client/shared/shared-value.ts'
export type { SharedZnodes } from './client/shared/shared-znodes.ts'
export type {
  ChangeRecord,
  ChangesOptions,
  FeedChange,
  FeedRecord,
  FeedZnode,
  ResynchronisedRecord,
  SnapshotRecord,
  TransactionRecord,
} from './client/streams/changes.ts'
export {
  type IterateOptions,
  type IterateSource,
  iterate,
  Overflow,
  type SlowReader,
} from './client/streams/slow-subscribers.ts'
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
} from './client/streams/streams.ts'
export type { CallOptions, ClientOptions } from './client/values/client-options.ts'
export { type Codec, json, makeCodec, raw, text } from './client/values/codec.ts'
export type { DeepReadonly, Frozen, FrozenArray } from './client/values/frozen.ts'
export { type SchemaResult, type StandardIssue, type StandardSchema, withSchema } from './client/values/schema.ts'
export type { Stat } from './client/values/stat.ts'
export type { ZnodeHandle } from './client/znode-handle.ts'
export type { FirstStartWait, ListChangeWait, PeerPhase } from './core/peer-status.ts'
export type { BackupSummary } from './host/backup/backup-check.ts'
export type { BackupOptions, BackupStream } from './host/backup/take-backup.ts'
export type { AuditEvent, AuditListener } from './host/clients/audit.ts'
export type { ReplicaView, ViewedZnode } from './host/clients/replica-view.ts'
export type { LifecycleState } from './host/lifecycle.ts'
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
} from './host/metrics/catalog.ts'
export type { MetricsOptions } from './host/metrics/metrics-options.ts'
export type { CommitTimes } from './host/monitors/commit-watch.ts'
export type { StallTimes } from './host/monitors/stall-watch.ts'
export type { AuthOptions } from './host/options/auth-options.ts'
export type { AutopilotOptions } from './host/options/autopilot-options.ts'
export type { AdminServerOptions, ClientPortOptions } from './host/options/client-port-options.ts'
export type { FindSeeds, JoinOptions } from './host/options/join-options.ts'
export type { PeerOptions } from './host/options/peer-options.ts'
export type { StoreOptions } from './host/options/store-options.ts'
export type { PortAddress } from './host/running-peer.ts'
export type { AutopilotReport, MemberReport, StatusReport } from './host/status/status-report.ts'
export {
  type ErrorCode,
  type ErrorDetails,
  hasCode,
  type Outcome,
  type ReplyCode,
  type SchemaIssue,
  ZooKeeperError,
  zookeeperCodes,
} from './model/errors.ts'
export type { Health, HealthCause, HealthCode, StopSafety } from './model/health-causes.ts'
export type { Brand, PeerId } from './model/ids.ts'
export type { MemberRole, Stay } from './model/members/ensemble-config.ts'
export type { MemberEntries, MemberList, MemberOptions } from './model/members/member-entries.ts'
export type { RoleName } from './model/messages/messages.ts'
export type { ClientIdentity } from './model/messages/response.ts'
export type { SpanOutcome } from './model/messages/span-events.ts'
export type { NumberOptions, SwitchOptions } from './model/option-types.ts'
export type { Random } from './model/random.ts'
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
} from './model/tree/acl.ts'
export { cbor, Peer, type PeerOpening, start } from './peer.ts'
export type { AuthScheme, ConnectionInfo, ProvedByConnection } from './platform/auth/auth-scheme.ts'
export type { Certificates, ClientSaslOptions, ClientTlsOptions, TlsSource } from './platform/auth/client-tls.ts'
export { digestOf } from './platform/auth/digest.ts'
export type { SaslCredentials } from './platform/auth/digest-md5.ts'
export type { ClientClock, Clock } from './platform/clock.ts'
export {
  consoleLogger,
  type LogFields,
  type Logger,
  type LogLevel,
  type PinoLike,
  pinoLogger,
} from './platform/logger.ts'
export type { Stall } from './platform/suspend-aware-clock.ts'
export type { CallOperation, CallSpan, CommonSpan, LeaderSpan, SpanError } from './platform/tracing/spans.ts'
export type { Connection, ConnectionHandlers, RefusedConnection, Transport } from './platform/transport/transport.ts'
export type { StartOptions } from './start/start-options.ts'
export type { StartedClient } from './start/started-client.ts'
export type { Storage } from './storage/storage.ts'
export type { HistoryKept } from './storage/znode-history.ts'
export { connect } from './zookeeper/client/connect.ts'
export type { ConnectOptions, ConnectTlsOptions } from './zookeeper/client/connect-options.ts'
