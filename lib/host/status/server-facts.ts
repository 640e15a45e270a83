/**
 * What a peer reports to four-letter words and to the AdminServer. The facts come from counters. The cost of the lists
 * grows with the data, so only the commands that print a list request it.
 */

import type { SessionId } from '../../model/ids.ts'
import { votersOf } from '../../model/members/ensemble-config.ts'
import { configText } from '../../model/members/server-lines.ts'
import { sameZxid, ZERO } from '../../model/zxid.ts'
import { openDescriptors, processEnvironment } from '../../platform/process-facts.ts'
import type { StorageSizes } from '../../storage/storage.ts'
import { reportHealth } from './health-report.ts'
import { leaderGauges, peerGauges } from './peer-figures.ts'
import { type AutopilotReport, reportStatus, type StatusSource } from './status-report.ts'

type Listening = Readonly<Record<'address' | 'secureAddress', { readonly port: number } | undefined>>

export type ServerFacts = ReturnType<typeof serverFacts>
export type ServerLists = ReturnType<typeof serverLists>

/**
 * The version in `srvr` and other answers: the ZooKeeper release whose protocol this is, then the product.
 * The package has no build date. The Go client's FLWSrvr requires one, in this format.
 */
const VERSION = '3.9.6-vivarium, built on 01/01/1970 00:00 UTC'

/** Undefined while the peer serves no clients. */
export function serverMode(peer: StatusSource) {
  const { serving, readOnly, role } = peer.core.status
  if (!serving) return readOnly ? 'read-only' : undefined
  if (isStandalone(peer)) return 'standalone'
  if (role === 'leading') return peer.options.clientPort?.leaderServes === false ? undefined : 'leader'
  return role === 'observing' ? 'observer' : 'follower'
}

export function serverFacts(peer: StatusSource, startedAt: number) {
  const mode = serverMode(peer)
  const now = peer.options.clock.now()
  return {
    gauges: peerGauges(peer, now - startedAt),
    quorumSize: votersOf(peer.core.status.appliedList).size,
    version: VERSION,
    mode,
    leader: peer.core.status.leader,
    zxid: peer.core.replica.zxid,
    autopilot: autopilotLines(peer.autopilot),
    leadership: mode === 'leader' ? leaderGauges(peer, peer.links.all.length, now) : undefined,
  } as const
}

export function serverLists(peer: StatusSource) {
  const { core } = peer
  return {
    /** The monotonic times at which idle sessions expire, in no order. Undefined unless this peer leads. */
    deadlines: () => core.leadership?.deadlines,
    sessions: () => core.replica.sessions.all(),
    /** Sessions with the paths of their data watches. */
    watched: () => core.watched(),
    *ephemerals(): Iterable<readonly [SessionId, Iterable<string>]> {
      const { ephemerals } = core.replica.tree
      for (const owner of ephemerals.owners()) yield [owner, ephemerals.of(owner)]
    },
    /** Digests of the state, each with the zxid of its last txn. They are equal on all peers that have that zxid. */
    digests: () => core.marks,
    sizes: () => peer.storageSizes(),
    checkpoint: () => peer.lastCheckpoint(),
    whyNotSafeToStop: () => reportHealth(peer).whyNotSafeToStop,
    stay: () => peer.options.autopilot?.stay,
    service: () => peer.options.service,
    /** Only the codes, because `srvr` needs no login, and a message may quote the store. */
    storeProblems: () => [...new Set(peer.store?.causes.map(({ code }) => code))],
    missingLease: () => peer.store?.missingLease.cause?.code,
    crashes: () => peer.monitors.crashes.crashes,
    descriptors: openDescriptors,
    environment: () => [['zookeeper.version', VERSION] as const, ...processEnvironment()],
    configuration: (ports: Listening, sizes: StorageSizes) => configuration(peer, ports, sizes),
    /** The text of /zookeeper/config. Undefined for a standalone peer. */
    membership: () => (isStandalone(peer) ? undefined : configText(core.status.appliedList)),
    members: () => (isStandalone(peer) ? [] : reportStatus(peer).members),
  }
}

/** The settings by their names in ZooKeeper, without secrets. */
function* configuration(
  peer: StatusSource,
  { address, secureAddress }: Listening,
  { tree, log }: StorageSizes,
): Iterable<readonly [name: string, value: string | number]> {
  const { protocol, clientPort, dataDir, id } = peer.options
  yield ['clientPort', address?.port ?? -1]
  yield ['secureClientPort', secureAddress?.port ?? -1]
  yield ['dataDir', dataDir ?? '']
  yield ['dataDirSize', tree]
  yield ['dataLogDir', dataDir ?? '']
  yield ['dataLogSize', log]
  yield ['tickTime', protocol.tickMs]
  yield ['maxClientCnxns', clientPort?.connectionsPerAddressMax ?? 0]
  yield ['minSessionTimeout', protocol.sessionTimeoutMinMs]
  yield ['maxSessionTimeout', protocol.sessionTimeoutMaxMs]
  yield ['clientPortListenBacklog', -1]
  yield ['serverId', id]
  if (isStandalone(peer)) return
  yield ['initLimit', protocol.initLimitTicks]
  yield ['syncLimit', protocol.syncLimitTicks]
  yield ['electionAlg', 3]
  const role = peer.core.status.appliedList.members.find(member => member.id === id)?.role
  yield ['peerType', role === 'observer' ? 1 : 0]
}

function autopilotLines(report: AutopilotReport | undefined): string[] {
  if (report?.failuresSurvived === undefined) return []
  const { voters, failuresSurvived, waiting, decisions } = report
  return [
    `voters configured: ${voters}, further failures survived: ${failuresSurvived}`,
    ...decisions.map(({ at, reason }) => `${new Date(at).toISOString()} ${reason}`),
    ...waiting.map(reason => `waits: ${reason}`),
  ]
}

function isStandalone({ core }: StatusSource): boolean {
  const { members, version } = core.status.appliedList
  return members.length === 1 && sameZxid(version, ZERO)
}
