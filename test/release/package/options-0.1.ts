/** Every option that 0.1.0 accepted, by its type. See api-0.1.ts. */
import type * as api from 'vivarium'
import type * as testing from 'vivarium/testing'
import type * as ipc from 'vivarium/transports/ipc'
import type * as memory from 'vivarium/transports/memory'
import type * as tcp from 'vivarium/transports/tcp'
import type { Has } from './api-0.1.js'

export type Options = [
  Has<
    api.CreateOptions,
    'acl' | 'container' | 'ephemeral' | 'ifMissing' | 'parents' | 'sequential' | 'signal' | 'timeout' | 'ttl'
  >,
  Has<api.DeleteOptions, 'ifExists' | 'recursive' | 'signal' | 'timeout' | 'version'>,
  Has<api.SetOptions, 'signal' | 'timeout' | 'upsert' | 'version'>,
  Has<api.VersionOptions, 'signal' | 'timeout' | 'version'>,
  Has<api.CallOptions, 'signal' | 'timeout'>,
  Has<
    api.ClientOptions,
    | 'chroot'
    | 'codec'
    | 'identities'
    | 'inFlightMax'
    | 'pendingBytesMax'
    | 'pendingCallsMax'
    | 'sessionTimeoutMs'
    | 'signal'
    | 'timeout'
  >,
  Has<api.AdminServerOptions, 'host' | 'idleTimeoutMs' | 'path' | 'port' | 'snapshots'>,
  Has<
    api.ClientPortOptions,
    | 'adminServer'
    | 'connectionDropDecrease'
    | 'connectionDropDecreaseRatio'
    | 'connectionDropIncrease'
    | 'connectionOutstandingMax'
    | 'connectionTokenWeights'
    | 'connectionTokensFillCount'
    | 'connectionTokensFillMs'
    | 'connectionTokensFreezeMs'
    | 'connectionTokensMax'
    | 'connectionsMax'
    | 'connectionsPerAddressMax'
    | 'connectionsPerSecondMax'
    | 'connectionsPerSecondPerAddressMax'
    | 'fourLetterWords'
    | 'frameBytesMax'
    | 'frameTimeoutMs'
    | 'host'
    | 'keepAlive'
    | 'largeRequestBytes'
    | 'largeRequestBytesMax'
    | 'leaderServes'
    | 'listenBacklog'
    | 'outQueueBytesMax'
    | 'outstandingMax'
    | 'partialBytesMax'
    | 'port'
    | 'requestThrottleDropLate'
    | 'requestThrottleMax'
    | 'requestThrottleStallMs'
    | 'sessionlessMax'
    | 'sessionlessTimeoutMs'
    | 'throttledOpWaitMs'
  >,
  Has<api.MemberOptions, 'address' | 'group' | 'role' | 'weight'>,
  Has<
    api.PeerOptions,
    | 'audit'
    | 'auditWrites'
    | 'authSchemes'
    | 'checkpointLogBytes'
    | 'clientPort'
    | 'clock'
    | 'closeTimeoutMs'
    | 'containerCheckIntervalMs'
    | 'containerMaxPerMinute'
    | 'containerNeverUsedMs'
    | 'dataBytesMax'
    | 'dataDir'
    | 'digestAlgorithm'
    | 'diskFreeBytesMin'
    | 'eagerAclCheck'
    | 'enforceAuthSchemes'
    | 'enforceQuota'
    | 'ensemble'
    | 'extendedTypesEnabled'
    | 'finalizeWaitMs'
    | 'id'
    | 'initLimitTicks'
    | 'linkQueueBytesMax'
    | 'localSessionsEnabled'
    | 'localSessionsUpgradingEnabled'
    | 'logAgeMsKept'
    | 'logBytesKept'
    | 'logEntriesKept'
    | 'logPinnedBytesMax'
    | 'logger'
    | 'members'
    | 'notificationMaxMs'
    | 'notificationMinMs'
    | 'outstandingMax'
    | 'random'
    | 'readOnlyModeEnabled'
    | 'sessionTimeoutMaxMs'
    | 'sessionTimeoutMinMs'
    | 'skipAcl'
    | 'slowLeaderMs'
    | 'storage'
    | 'superDigest'
    | 'syncLimitTicks'
    | 'tickMs'
    | 'transport'
  >,
  Has<testing.EnsembleOptions, 'clock' | 'diskMs' | 'logger' | 'networkMs' | 'observers' | 'peer' | 'seed'>,
  Has<tcp.TcpOptions, 'advertise' | 'host' | 'insecure' | 'port' | 'secret' | 'tls'>,
  Has<tcp.TlsOptions, 'ca' | 'cert' | 'key' | 'names'>,
  Has<ipc.IpcOptions, 'path'>,
  Has<memory.MemoryOptions, 'name' | 'network'>,
]
