/**
 * What a peer reports to four-letter words and to the AdminServer. `report` reads counters only. The cost of the lists
 * grows with the data, so only the commands that print a list request it.
 */
import { configText } from '../../core/quorum/config-text.js'
import type { SessionId } from '../../model/ids.js'
import type { EnsembleConfig } from '../../model/members/ensemble-config.js'
import type { StateMark } from '../../model/tree/digest.js'
import { sameZxid, ZERO, type Zxid } from '../../model/zxid.js'
import { openDescriptors, processEnvironment } from '../../platform/process-facts.js'
import type { StorageSizes } from '../../storage/storage.js'
import { autopilotLines } from './autopilot-report.js'
import { leaderFigures, peerFigures } from './peer-figures.js'
import { type MemberReport, reportStatus } from './status-report.js'
import type { StatusSource } from './status-source.js'

type Listening = Readonly<Record<'address' | 'secureAddress', { readonly port: number } | undefined>>

export type ServerFacts = ReturnType<PeerFacts['report']>
export type ServerLists = Omit<PeerFacts, 'report' | 'mode'>

export class PeerFacts {
  readonly #host: StatusSource
  readonly #version: string
  readonly #startedAt: number

  constructor(host: StatusSource, version: string) {
    this.#host = host
    this.#version = version
    this.#startedAt = host.options.clock.now()
  }

  report() {
    const { core, links, options, autopilot } = this.#host
    const { mode } = this
    const now = options.clock.now()
    const linked = () => links.state.filter(({ connected }) => connected).length
    return {
      ...peerFigures(this.#host, now - this.#startedAt),
      version: this.#version,
      mode,
      leader: core.status.leader,
      zxid: core.replica.zxid,
      autopilot: autopilotLines(autopilot),
      leadership: mode === 'leader' ? leaderFigures(this.#host, linked(), now) : undefined,
    }
  }

  /** The monotonic times at which idle sessions expire, in no order. Undefined unless this peer leads. */
  deadlines() {
    return this.#host.core.leadership?.deadlines
  }

  sessions(): Iterable<{ readonly session: SessionId; readonly timeoutMs: number }> {
    return this.#host.core.replica.sessions.all()
  }

  /** Sessions with the paths of their data watches. */
  watched(): Iterable<readonly [SessionId, ReadonlySet<string>]> {
    return this.#host.core.watched()
  }

  *ephemerals(): Iterable<readonly [SessionId, Iterable<string>]> {
    const { ephemerals } = this.#host.core.replica.tree
    for (const owner of ephemerals.owners()) yield [owner, ephemerals.of(owner)]
  }

  /** Digests of the state, each with the zxid of its last txn. They are equal on all peers that have that zxid. */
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
    const { protocol, clientPort, dataDir, id } = this.#host.options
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
    if (this.#isStandalone) return
    yield ['initLimit', protocol.initLimitTicks]
    yield ['syncLimit', protocol.syncLimitTicks]
    yield ['electionAlg', 3]
    const role = this.#list.members.find(member => member.id === id)?.role
    yield ['peerType', role === 'observer' ? 1 : 0]
  }

  /** The text of /zookeeper/config. Undefined for a standalone peer. */
  membership(): string | undefined {
    return this.#isStandalone ? undefined : configText(this.#list)
  }

  members(): Iterable<MemberReport> {
    return this.#isStandalone ? [] : reportStatus(this.#host).members
  }

  checkpoint(): Promise<{ readonly zxid: Zxid; readonly time: number } | undefined> {
    return this.#host.lastCheckpoint()
  }

  get #list(): EnsembleConfig {
    return this.#host.core.status.appliedList
  }

  get #isStandalone(): boolean {
    return this.#list.members.length === 1 && sameZxid(this.#list.version, ZERO)
  }

  /** Undefined while the peer serves no clients. */
  get mode(): 'standalone' | 'leader' | 'follower' | 'observer' | 'read-only' | undefined {
    const { serving, readOnly, role } = this.#host.core.status
    if (!serving) return readOnly ? 'read-only' : undefined
    if (this.#isStandalone) return 'standalone'
    if (role === 'leading') return this.#host.options.clientPort?.leaderServes === false ? undefined : 'leader'
    return role === 'observing' ? 'observer' : 'follower'
  }
}
