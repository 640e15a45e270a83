/**
 * The facts that a peer gives to four-letter words and to commands of the AdminServer: its status, and what its replica
 * holds. They are made on request, from counters. Only the lists iterate over data.
 */
import { configText } from '../../core/quorum/config-text.js'
import type { SessionId } from '../../model/ids.js'
import { type EnsembleConfig, votersOf } from '../../model/members/ensemble-config.js'
import type { StateMark } from '../../model/tree/digest.js'
import { sameZxid, ZERO, type Zxid } from '../../model/zxid.js'
import { openDescriptors, processEnvironment } from '../../platform/process-facts.js'
import type { StorageSizes } from '../../storage/storage.js'
import type { ResolvedPeerOptions } from '../options/peer-options.js'
import type { PeerHost } from '../peer-host.js'
import { autopilotLines } from './autopilot-report.js'
import { type MemberReport, reportStatus } from './status-report.js'

type Listening = Readonly<Record<'address' | 'secureAddress', { readonly port: number } | undefined>>

const NOBODY = { followers: 0, observers: 0, pendingSyncs: 0, deadlines: [] } as const

export class PeerFacts {
  readonly #host: PeerHost
  readonly #options: ResolvedPeerOptions
  readonly #version: string
  readonly #startedAt: number

  constructor(host: PeerHost, options: ResolvedPeerOptions, version: string) {
    this.#host = host
    this.#options = options
    this.#version = version
    this.#startedAt = options.clock.now()
  }

  report() {
    const { replica, counts } = this.#host.core
    const { tree, sessions } = replica
    const { mode } = this
    return {
      version: this.#version,
      mode,
      leader: this.#host.core.status.leader,
      zxid: replica.zxid as Zxid,
      // ZooKeeper has its root under two names, and counts both.
      znodes: tree.size + 1,
      dataBytes: tree.bytes,
      ephemerals: tree.ephemerals.count,
      watches: counts.watches,
      sessions: sessions.size,
      localSessions: counts.localSessions,
      uptimeMs: this.#options.clock.now() - this.#startedAt,
      quorumSize: votersOf(this.#list).size,
      autopilot: autopilotLines(this.#host.autopilot),
      leadership: mode === 'leader' ? this.#leadership() : undefined,
    } as const
  }

  #leadership() {
    const { core, parts } = this.#host
    const { links, proposalSizes } = parts
    const { since, deadlines: _, ...counts } = core.leadership ?? { since: this.#options.clock.now(), ...NOBODY }
    const learners = links.state.filter(({ connected }) => connected).length
    const uptimeMs = this.#options.clock.now() - since
    return { ...counts, learners, uptimeMs, proposalSizes: proposalSizes.of(core.status.epoch) }
  }

  deadlines() {
    return this.#host.core.leadership?.deadlines
  }

  sessions(): Iterable<{ readonly session: SessionId; readonly timeoutMs: number }> {
    return this.#host.core.replica.sessions.all()
  }

  watched(): Iterable<readonly [SessionId, ReadonlySet<string>]> {
    return this.#host.core.watched()
  }

  *ephemerals(): Iterable<readonly [SessionId, Iterable<string>]> {
    const { ephemerals } = this.#host.core.replica.tree
    for (const owner of ephemerals.owners()) yield [owner, ephemerals.of(owner)]
  }

  digests(): Iterable<StateMark> {
    return this.#host.core.marks
  }

  sizes(): Promise<StorageSizes> {
    return this.#host.storageSizes()
  }

  descriptors() {
    return openDescriptors()
  }

  environment(): Iterable<readonly [name: string, value: string]> {
    return [['zookeeper.version', this.#version], ...processEnvironment()]
  }

  /** The settings by their names in ZooKeeper, without secrets. */
  *configuration(
    { address, secureAddress }: Listening,
    { tree, log }: StorageSizes,
  ): Iterable<readonly [name: string, value: string | number]> {
    const { protocol, clientPort, dataDir, id } = this.#options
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
    if (this.#alone) return
    yield ['initLimit', protocol.initLimitTicks]
    yield ['syncLimit', protocol.syncLimitTicks]
    yield ['electionAlg', 3]
    const role = this.#list.members.find(member => member.id === id)?.role
    yield ['peerType', role === 'observer' ? 1 : 0]
  }

  membership(): string | undefined {
    return this.#alone ? undefined : configText(this.#list)
  }

  members(): Iterable<MemberReport> {
    return this.#alone ? [] : reportStatus(this.#host, this.#options).members
  }

  checkpoint(): Promise<{ readonly zxid: Zxid; readonly time: number } | undefined> {
    return this.#host.lastCheckpoint()
  }

  get #list(): EnsembleConfig {
    return this.#host.core.status.appliedList
  }

  get #alone(): boolean {
    return this.#list.members.length === 1 && sameZxid(this.#list.version, ZERO)
  }

  get mode(): 'standalone' | 'leader' | 'follower' | 'observer' | 'read-only' | undefined {
    const { serving, readOnly, role } = this.#host.core.status
    if (!serving) return readOnly ? 'read-only' : undefined
    if (this.#alone) return 'standalone'
    if (role === 'leading') return this.#options.clientPort?.leaderServes === false ? undefined : 'leader'
    return role === 'observing' ? 'observer' : 'follower'
  }
}
