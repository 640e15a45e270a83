/**
 * What 0.1.0 exported: every value, type and member, and every literal of the types that are unions of strings.
 * The compiler is the test: `npm run typecheck` fails here if a release removes one. Remove nothing.
 * Its options are in options-0.1.ts.
 */
import type * as api from 'vivarium'
import type * as testing from 'vivarium/testing'
import type * as ipc from 'vivarium/transports/ipc'
import type * as memory from 'vivarium/transports/memory'
import type * as tcp from 'vivarium/transports/tcp'

/** Compiles if each of the names is still a member of T. */
export type Has<T, Names extends keyof T> = Names
type HasWord<Words, Some extends Words> = Some

export type Values = [
  Has<
    typeof api,
    | 'CREATOR_ALL_ACL'
    | 'Client'
    | 'OPEN_ACL_UNSAFE'
    | 'Peer'
    | 'Permission'
    | 'READ_ACL_UNSAFE'
    | 'ZooKeeperError'
    | 'cbor'
    | 'consoleLogger'
    | 'digestOf'
    | 'hasCode'
    | 'json'
    | 'makeCodec'
    | 'op'
    | 'pinoLogger'
    | 'raw'
    | 'text'
    | 'zookeeperCodes'
  >,
  Has<typeof testing, 'openEnsemble'>,
  Has<typeof tcp, 'tcp'>,
  Has<typeof ipc, 'ipc'>,
  Has<typeof memory, 'memory' | 'memoryNetwork'>,
]

export type Words = [
  HasWord<
    api.ErrorCode,
    | 'ABORTED'
    | 'AUTH_FAILED'
    | 'BAD_ARGUMENTS'
    | 'BAD_OPTIONS'
    | 'BAD_VERSION'
    | 'CLOSED'
    | 'CODEC_ERROR'
    | 'CONNECTION_LOSS'
    | 'DATA_CORRUPT'
    | 'DATA_DIR_LOCKED'
    | 'DATA_TOO_LARGE'
    | 'DATA_TOO_NEW'
    | 'DUPLICATE_PEER'
    | 'ENSEMBLE_MISMATCH'
    | 'EPHEMERAL_ON_LOCAL_SESSION'
    | 'HANDSHAKE_REFUSED'
    | 'HISTORY_CONFLICT'
    | 'HISTORY_PURGED'
    | 'INTERNAL'
    | 'INVALID_ACL'
    | 'MARSHALLING_ERROR'
    | 'MEMBERS_MISMATCH'
    | 'NEW_CONFIG_NO_QUORUM'
    | 'NODE_EXISTS'
    | 'NOT_EMPTY'
    | 'NOT_READ_ONLY'
    | 'NO_AUTH'
    | 'NO_CHILDREN_FOR_EPHEMERALS'
    | 'NO_NODE'
    | 'NO_WATCHER'
    | 'OK'
    | 'OPERATION_TIMEOUT'
    | 'OVERLOADED'
    | 'PORT_IN_USE'
    | 'PROTOCOL_ERROR'
    | 'QUOTA_EXCEEDED'
    | 'RECONFIG_DISABLED'
    | 'RECONFIG_IN_PROGRESS'
    | 'REQUEST_TIMEOUT'
    | 'RUNTIME_INCONSISTENCY'
    | 'SESSION_CLOSED_REQUIRE_SASL_AUTH'
    | 'SESSION_EXPIRED'
    | 'SESSION_MOVED'
    | 'STORAGE_FAILED'
    | 'STORAGE_LOW'
    | 'THROTTLED_OP'
    | 'TRANSPORT_FAILED'
    | 'TREE_FULL'
    | 'UNIMPLEMENTED'
  >,
  HasWord<api.ClientState, 'closed' | 'connected' | 'connecting' | 'expired' | 'suspended'>,
  HasWord<api.Outcome, 'not-applied' | 'unknown'>,
  HasWord<api.LogLevel, 'error' | 'warn' | 'info' | 'debug'>,
]

export type Members = [
  Has<api.AuthScheme, 'acceptsId' | 'authenticate' | 'authenticates' | 'matches' | 'name' | 'userName'>,
  Has<api.ConnectionInfo, 'address'>,
  Has<api.Data<unknown>, 'stat' | 'value' | 'zxid'>,
  Has<api.WalkedZnode<unknown>, 'path' | 'stat' | 'value' | 'zxid'>,
  Has<api.Codec<unknown>, 'decode' | 'encode' | 'name'>,
  Has<api.ReadChildren, 'children' | 'stat'>,
  Has<api.ReadValue<unknown>, 'stat' | 'value'>,
  Has<api.SessionInfo, 'id' | 'timeoutMs'>,
  Has<
    api.Stat,
    | 'aversion'
    | 'ctime'
    | 'cversion'
    | 'czxid'
    | 'dataLength'
    | 'ephemeralOwner'
    | 'mtime'
    | 'mzxid'
    | 'numChildren'
    | 'pzxid'
    | 'version'
  >,
  Has<api.ChildrenState, 'children' | 'exists' | 'stale' | 'stat' | 'zxid'>,
  Has<api.DataState<unknown>, 'exists' | 'stale' | 'stat' | 'value' | 'zxid'>,
  Has<api.ExistsState, 'exists' | 'stale' | 'stat' | 'zxid'>,
  Has<api.SubtreeState<unknown>, 'stale' | 'znodes' | 'zxid'>,
  Has<api.SubtreeZnode<unknown>, 'stat' | 'value'>,
  Has<api.ZnodeEvent, 'path' | 'type' | 'zxid'>,
  Has<
    api.ZnodeHandle<unknown>,
    | 'children$'
    | 'create'
    | 'data$'
    | 'delete'
    | 'exists'
    | 'exists$'
    | 'get'
    | 'getChildren'
    | 'path'
    | 'set'
    | 'update'
  >,
  Has<api.FirstStartWait, 'holding' | 'origins' | 'unheard'>,
  Has<
    api.AuditEvent,
    'address' | 'identities' | 'operation' | 'path' | 'peer' | 'result' | 'session' | 'time' | 'zxid'
  >,
  Has<api.Logger, 'debug' | 'error' | 'info' | 'warn'>,
  Has<api.ReplicaView, 'children' | 'digest' | 'exists' | 'get' | 'zxid'>,
  Has<api.ViewedZnode, 'data' | 'stat'>,
  Has<api.Health, 'ok' | 'reasons'>,
  Has<api.MemberReport, 'address' | 'connected' | 'id' | 'role' | 'self' | 'trouble'>,
  Has<
    api.StatusReport,
    | 'applied'
    | 'clients'
    | 'commits'
    | 'committed'
    | 'diverged'
    | 'ensemble'
    | 'epoch'
    | 'error'
    | 'firstStart'
    | 'id'
    | 'leader'
    | 'logged'
    | 'members'
    | 'phase'
    | 'role'
    | 'serving'
    | 'state'
    | 'storageLow'
  >,
  Has<api.AclEntry, 'id' | 'perms' | 'scheme'>,
  Has<api.Identity, 'id' | 'scheme'>,
  Has<api.ClientIdentity, 'scheme' | 'user'>,
  Has<
    api.Storage,
    | 'append'
    | 'beginRepair'
    | 'checkpoint'
    | 'close'
    | 'endRepair'
    | 'freeBytes'
    | 'installSnapshot'
    | 'logBytesSinceCheckpoint'
    | 'onHistoryLost'
    | 'open'
    | 'readHistory'
    | 'readSnapshot'
    | 'saveEpochs'
    | 'sizes'
    | 'truncate'
  >,
  Has<
    api.Connection,
    'bufferedBytes' | 'close' | 'destroy' | 'identity' | 'pause' | 'remote' | 'resume' | 'send' | 'start'
  >,
  Has<api.ConnectionHandlers, 'closed' | 'drained' | 'frame'>,
  Has<api.Transport, 'address' | 'close' | 'dial' | 'listen' | 'understands'>,
  Has<testing.EnsembleClock, 'now' | 'schedule'>,
  Has<
    testing.Ensemble,
    | 'advance'
    | 'client'
    | 'clock'
    | 'clockOf'
    | 'close'
    | 'heal'
    | 'kill'
    | 'leader'
    | 'partition'
    | 'pause'
    | 'peers'
    | 'restart'
    | 'resume'
    | 'run'
    | 'traceHash'
    | 'until'
  >,
  Has<memory.MemoryNetwork, 'listeners'>,
  Has<
    api.Client,
    | 'addAuth'
    | 'at'
    | 'children$'
    | 'chroot'
    | 'close'
    | 'countDescendants'
    | 'create'
    | 'data$'
    | 'delete'
    | 'events$'
    | 'exists'
    | 'exists$'
    | 'get'
    | 'getAcl'
    | 'getChildren'
    | 'getEphemerals'
    | 'multi'
    | 'multiRead'
    | 'session'
    | 'set'
    | 'setAcl'
    | 'state$'
    | 'subtree$'
    | 'sync'
    | 'update'
    | 'walk'
    | 'whoAmI'
  >,
  Has<
    api.Peer,
    | 'adminServer'
    | 'client'
    | 'clientPort'
    | 'close'
    | 'health'
    | 'id'
    | 'leader$'
    | 'members$'
    | 'serving'
    | 'status'
    | 'status$'
    | 'view'
  >,
  Has<api.ZooKeeperError, 'cause' | 'code' | 'errno' | 'index' | 'message' | 'name' | 'outcome' | 'path' | 'stack'>,
]

/** Types without members of their own. */
export type Others = [
  api.Acl,
  api.AuditListener,
  api.Identities,
  api.LogFields,
  api.MultiOp<unknown>,
  api.MultiResults<readonly []>,
  api.MultiReadResults<unknown, readonly []>,
  api.ReadOp,
]
