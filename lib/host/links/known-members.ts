/**
 * This peer's knowledge of the members, from its options, its log and the membership views of other peers.
 *
 * - `committed` only moves to newer versions. Once it is set, the list in the options no longer defines members.
 * - A peer with a fixed list writes no metadata file.
 */
import type { PeerStatus } from '../../core/peer-status.ts'
import type { PeerId } from '../../model/ids.ts'
import { type Member, votersOf } from '../../model/members/ensemble-config.ts'
import { compareLists, type DynamicConfig } from '../../model/members/member-list.ts'
import { formatZxid, isAfter, sameZxid, ZERO } from '../../model/zxid.ts'
import type { Logger } from '../../platform/logger.ts'
import { memberLines } from '../../platform/transport/member-lines.ts'
import type { PeerAddress } from '../../platform/transport/membership-view.ts'
import type { Storage } from '../../storage/storage.ts'
import type { ResolvedPeerOptions } from '../options/peer-options.ts'
import { type LastSeenAddress, type MemberMetadata, MemberMetadataWriter, updateLastSeen } from './member-metadata.ts'
import { OldCopyCheck } from './old-copy.ts'
import { isListedInOptions, isWildcard, OwnAddress } from './own-address.ts'

/** What a peer knows of the members when it starts. */
export interface RecoveredMembers {
  readonly incarnation: string
  /** The peer has taken part in an ensemble. */
  readonly hasHistory: boolean
  /** The last list in the log, committed or not. */
  readonly logged?: DynamicConfig | undefined
  readonly committed?: DynamicConfig | undefined
  readonly metadata?: MemberMetadata | undefined
}

export interface KnownMembersDependencies {
  readonly options: Pick<ResolvedPeerOptions, 'id' | 'config' | 'transport' | 'protocol'>
  readonly members: RecoveredMembers
  readonly storage: Pick<Storage, 'saveNote'>
  readonly logger: Logger
  /** Called when another peer reports a committed list, and this peer knew of none. */
  readonly listCommitted: () => void
}

export type ListStatus = Pick<PeerStatus, 'list' | 'appliedList' | 'serving' | 'epoch' | 'role'>

export class KnownMembers {
  readonly oldCopy: OldCopyCheck
  readonly #dependencies: KnownMembersDependencies
  readonly #writer: MemberMetadataWriter
  readonly #seen: Map<PeerId, LastSeenAddress>
  /** The addresses in the options. */
  readonly #given: ReadonlyMap<PeerId, string>
  #committed: DynamicConfig | undefined
  #status: ListStatus
  #own: OwnAddress | undefined
  #entries: ReadonlyMap<PeerId, readonly Member[]> = new Map()
  #voters: ReadonlySet<PeerId> = new Set()
  /** The entries of the committed list and of a later one in the log. */
  #current: ReadonlyMap<PeerId, readonly Member[]> = new Map()
  #hasServed = false
  #hasWarned = false

  constructor(dependencies: KnownMembersDependencies) {
    this.#dependencies = dependencies
    const { committed, metadata, logged = dependencies.options.config } = dependencies.members
    const { id, protocol } = dependencies.options
    this.oldCopy = new OldCopyCheck(id, protocol.firstEpoch === 'clock', () => this.#status)
    this.#writer = new MemberMetadataWriter(dependencies.storage, dependencies.logger, metadata)
    this.#seen = new Map(metadata?.seen.map(each => [each.peer, each]))
    this.#given = new Map(dependencies.options.config.members.map(({ id, address }) => [id, address]))
    this.#committed = committed
    this.#status = { list: logged, appliedList: logged, serving: false, epoch: 0, role: 'looking' }
    this.#index()
  }

  /** The newest committed list. Undefined while this peer knows of none. */
  get committed(): DynamicConfig | undefined {
    return this.#committed
  }

  get status(): ListStatus {
    return this.#status
  }

  /** Each peer's entries in all lists that are in effect, newest list first. */
  get entries(): ReadonlyMap<PeerId, readonly Member[]> {
    return this.#entries
  }

  /** The voters of the committed list and of a later one in the log, with the former ones of a joint configuration. */
  get voters(): ReadonlySet<PeerId> {
    return this.#voters
  }

  /** Valid once the transport listens. */
  get own(): OwnAddress {
    this.#own ??= new OwnAddress(this.#dependencies.options, this.#dependencies.members.metadata?.own)
    return this.#own
  }

  /** True if the list comes from the options and cannot be reconfigured. */
  get isFixed(): boolean {
    return this.#committed === undefined && !this.#dependencies.options.protocol.reconfigEnabled
  }

  /** The id of this peer belongs to another data directory. */
  get displaced(): boolean {
    return !this.allows(this.#dependencies.options.id, this.#dependencies.members.incarnation)
  }

  /** False if the committed list, and any later one in the log, assign this id only to other data directories. */
  allows(peer: PeerId, incarnation: string): boolean {
    return this.#current.get(peer)?.some(entry => (entry.incarnation ?? incarnation) === incarnation) ?? true
  }

  /** The address in the newest list that has this peer. */
  listedAddress(peer: PeerId): string | undefined {
    return this.#entries.get(peer)?.[0]?.address
  }

  /** Where a member may be, the likeliest address first. An address may occur several times. */
  addressesOf(peer: PeerId): string[] {
    const [seen, given] = [this.#seen.get(peer), this.#given.get(peer)]
    const addresses = seen === undefined ? [] : [seen.address]
    for (const { address } of this.#entries.get(peer) ?? []) addresses.push(address)
    if (given !== undefined) addresses.push(given)
    return addresses
  }

  lastSeen(peer: PeerId): LastSeenAddress | undefined {
    return this.#seen.get(peer)
  }

  /** Applies the core's status. Returns true if links may have to change. */
  follow(status: ListStatus): boolean {
    const { list, appliedList, serving, role } = this.#status
    this.#status = status
    this.oldCopy.logged(status.list)
    this.#hasServed ||= serving
    const isSame = compareLists(list, status.list) === 0 && compareLists(appliedList, status.appliedList) === 0
    const hasChanged = this.#adopt(status.appliedList) || !isSame
    if (hasChanged) this.#index()
    const isPresent = status.serving && this.#committed && sameZxid(status.list.version, this.#committed.version)
    if (isPresent) this.own.listedAt(this.listedAddress(this.#dependencies.options.id))
    return hasChanged || (!this.isFixed && (serving !== status.serving || role !== status.role))
  }

  /** Adopts a committed list of this ensemble that another peer has sent, if it is newer. */
  adoptFromPeer(list: DynamicConfig): void {
    if (this.#committed === undefined) this.#dependencies.listCommitted()
    if (this.#adopt(list)) this.#index()
  }

  /** Saves the metadata file if it has changed. @param linked the addresses of the linked peers */
  save(linked: readonly PeerAddress[]): void {
    if (this.isFixed) return
    for (const each of linked)
      this.#seen.set(each.peer, updateLastSeen(each, this.#seen.get(each.peer), this.listedAddress(each.peer)))
    const { incarnation } = this.#dependencies.members
    const metadata = { incarnation, list: this.#committed, own: this.own.history, seen: [...this.#seen.values()] }
    this.#writer.save(this.oldCopy.isProven ? { ...metadata, isOldCopy: true } : metadata)
  }

  saved(): Promise<void> {
    return this.#writer.settled()
  }

  #adopt(list: DynamicConfig): boolean {
    if (newestOf(this.#committed, list) === this.#committed) return false
    this.#committed = list
    return true
  }

  #index(): void {
    const { list, appliedList } = this.#status
    const base = this.#committed ?? this.#dependencies.options.config
    const current = isAfter(list.version, base.version) ? [list, base] : [base]
    const older = [list, appliedList].filter(each => !sameZxid(each.version, ZERO) && compareLists(each, base) < 0)
    const members = entriesIn(...current)
    this.#voters = votersOf({ members })
    this.#current = byId(members)
    this.#entries = older.length === 0 ? this.#current : byId(entriesIn(...current, ...older))
    if (this.#committed !== undefined && !this.#hasServed) this.#warnIfOptionsDiffer(this.#committed)
  }

  #warnIfOptionsDiffer(list: DynamicConfig): void {
    const { options, logger } = this.#dependencies
    if (this.#hasWarned || !isListedInOptions(options)) return
    const listed = (id: PeerId) => list.members.find(member => member.id === id)?.address ?? ''
    const members = options.config.members.map(each =>
      isWildcard(each.address) ? { ...each, address: listed(each.id) } : each,
    )
    const lines = memberLines(list).join('; ')
    if (lines === memberLines({ version: ZERO, members }).join('; ')) return
    this.#hasWarned = true
    logger.warn('the list of members in the options differs from the logged one; the logged one is used', {
      version: formatZxid(list.version),
      members: lines,
    })
  }
}

function byId(members: readonly Member[]): ReadonlyMap<PeerId, readonly Member[]> {
  const entries = new Map<PeerId, Member[]>()
  for (const member of members) entries.getOrInsert(member.id, []).push(member)
  return entries
}

/** The newest list; the first one on a tie. Lists of version zero are not logged, and are ignored. */
export function newestOf(...lists: readonly (DynamicConfig | undefined)[]): DynamicConfig | undefined {
  const logged = lists.filter((list): list is DynamicConfig => list !== undefined && !sameZxid(list.version, ZERO))
  return logged.sort((one, other) => compareLists(other, one))[0]
}

/** The entries of these lists. In a joint configuration they include those of the former list. */
export function entriesIn(...lists: readonly DynamicConfig[]): readonly Member[] {
  // `flatMap` copies element by element, and takes many times as long.
  return lists.reduce<readonly Member[]>((all, { members, former = [] }) => all.concat(members, former), [])
}
