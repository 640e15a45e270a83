/**
 * The store of a peer on a simulated disk: what it reads, and the synced writes that make up each operation.
 * - An operation is its steps in order. Each step leaves the disk as one completed write does.
 * - A crash or a failure may come between any two steps.
 * - Every read is verified.
 * Mirrors storage/level/level-storage.ts.
 */
import type { Effect } from '../../../../lib/core/effect.ts'
import type { PeerInitial } from '../../../../lib/core/peer.ts'
import { Replica } from '../../../../lib/core/replica.ts'
import type { Epochs } from '../../../../lib/model/messages/log-summary.ts'
import type { Proposal } from '../../../../lib/model/messages/txn.ts'
import { sameDigest } from '../../../../lib/model/tree/digest.ts'
import type { ReplicaChanges, ReplicaImage } from '../../../../lib/model/tree/replica-image.ts'
import { isAfter, later, type Zxid } from '../../../../lib/model/zxid.ts'
import type { SeededRandom } from '../../../../lib/testing/seeded-random.ts'
import { type Checkpoint, DiskContent } from './disk-content.ts'
import {
  type Backup,
  backUp,
  type DamageKind,
  damage,
  loseCheckpoint,
  loseEntries,
  misdirectEntry,
  mixTrees,
} from './disk-damage.ts'
import { DiskFlaws, readLog, readTree, StoredValue } from './disk-flaws.ts'
import { corrupt, DiskOpening } from './disk-opening.ts'

type Kind<K extends Effect['kind']> = Extract<Effect, { readonly kind: K }>
/** Operations that are written in the order requested. */
export type DiskOperation = Kind<'append'> | Kind<'truncate'> | Kind<'saveEpochs'> | Kind<'installSnapshot'>

export type DiskChange =
  | { readonly kind: 'append'; readonly entries: readonly Proposal[] }
  | { readonly kind: 'truncate'; readonly after: Zxid; readonly dropped: readonly Proposal[] }
  | { readonly kind: 'epochs'; readonly epochs: Epochs; readonly before: Epochs }
  | { readonly kind: 'checkpoint'; readonly zxid: Zxid }
  | { readonly kind: 'damaged' }
  | { readonly kind: 'repaired'; readonly lost: LostHistory }
  | { readonly kind: 'install'; readonly zxid: Zxid; readonly dropped: readonly Proposal[] }

/** What a disk held when it was found to be damaged. */
export interface LostHistory {
  readonly upTo: Zxid
  readonly entries: readonly Proposal[]
}

export interface StoreDependencies {
  readonly random: SeededRandom
  readonly now: () => number
  /** This operation has changed the durable state. An append reports its `entries`. */
  readonly changed: (change: DiskChange) => void
}

export class SimulatedStore {
  content = new DiskContent()
  readonly flaws = new DiskFlaws()
  /** Found to be damaged, and not repaired yet. */
  lost: LostHistory | undefined
  /** What the replaced disk held. */
  wiped: LostHistory | undefined
  #reason = ''
  /** The number of log entries after the last checkpoint. */
  sinceCheckpoint = 0
  readonly #dependencies: StoreDependencies
  #backup: Backup | undefined

  constructor(dependencies: StoreDependencies) {
    this.#dependencies = dependencies
  }

  /** The disk has a flaw, or was found to be damaged and is not repaired yet. */
  get damaged(): boolean {
    const { mark } = this.content
    mark.settle(this.#dependencies.now())
    return this.lost !== undefined || this.flaws.any || !mark.intact
  }

  // --- faults and operator actions

  damage(kind: DamageKind): boolean {
    return damage(kind, this.content, this.flaws, this.#dependencies.random, this.#backup)
  }

  /** Replaces the disk by an empty one while the peer is down. */
  wipe(): void {
    this.wiped = this.#history()
    this.content = new DiskContent()
    this.flaws.heal()
    this.lost = undefined
    this.sinceCheckpoint = 0
    this.#backup = undefined
  }

  #history(): LostHistory {
    const { checkpoint, base, entries } = this.content
    return { upTo: later(checkpoint.zxid, base), entries }
  }

  /** Keeps a copy, to be restored later. */
  backUp(): void {
    this.#backup = backUp(this.content)
  }

  /** An operator has restored the identity from a copy. */
  restoreIdentity(): void {
    this.flaws.identity = undefined
  }

  /** Reports the operation done but stores something else. False if there is no other key to store it under. */
  mislead(
    fault: 'lostWrite' | 'misdirectedWrite',
    operation: DiskOperation,
    entries: readonly Proposal[],
    before: Epochs,
  ): boolean {
    if (operation.kind === 'saveEpochs') this.flaws.epochs = { found: new StoredValue(before, true) }
    else if (fault === 'lostWrite') loseEntries(entries, this.flaws)
    else return misdirectEntry(entries.at(-1)!, this.content, this.flaws, this.#dependencies.random)
    return true
  }

  /**
   * Call this after a crash. Flaws above the durable watermark look like a torn tail (D3). If cutting there would lose
   * entries that too few other peers hold (`mayLose`), the flaws are removed.
   */
  settleFlaws(mayLose: (zxid: Zxid) => boolean): void {
    const { content, flaws } = this
    const { generation, zxid } = content.checkpoint
    // Entries up to the checkpoint are not needed, so flaws there do not count.
    const first = flaws.firstBad(content.entries, zxid)
    const mark = content.mark.read()
    if (first === undefined || mark === undefined) return
    const required = mark.generation === generation ? later(mark.zxid, zxid) : zxid
    if (!isAfter(content.entries[first]!.zxid, required)) return
    if (!content.entries.slice(first).every(each => mayLose(each.zxid))) flaws.healLog(undefined)
  }

  // --- what its peer reads

  /**
   * Drops unreadable history that is older than the checkpoint, with all before it. Returns the new base of the log.
   * Undefined if all is readable, or if the checkpoint does not cover what is unreadable.
   */
  leaveBehind(): Zxid | undefined {
    const { content, flaws } = this
    const first = flaws.firstBad(content.entries)
    if (first === undefined) return undefined
    const next = content.entries.slice(first).find(each => flaws.reads(each))
    if (next === undefined || isAfter(next.previous, content.checkpoint.zxid)) return undefined
    content.dropUpTo(next.previous)
    flaws.purged(content.base)
    this.#dependencies.changed({ kind: 'checkpoint', zxid: content.checkpoint.zxid })
    return content.base
  }

  /** The entries after `after`, or undefined if the log begins later. Throws what a store would reject with. */
  historyAfter(after: Zxid, count: number): readonly Proposal[] | undefined {
    if (isAfter(this.content.base, after)) return undefined
    return readLog(this.content, this.flaws, after, count)
  }

  /** The last checkpoint as it is now, to be sent. */
  image(): ReplicaImage {
    const { checkpoint } = this.content
    if (this.flaws.tree.size === 0 && this.flaws.oldTree === undefined) return imageOf(checkpoint)
    const { nodes, sessions } = readTree(this.content, this.flaws)
    const image = imageOf({ ...checkpoint, nodes, sessions })
    if (!sameDigest(Replica.from(image).digest, image.digest)) throw corrupt('tree: it is not what its digest says')
    return image
  }

  /** Throws DATA_CORRUPT. */
  open(): PeerInitial['recovered'] {
    const { epochs, checkpoint, suffix, history, last } = new DiskOpening(this.content, this.flaws).open()
    const { content } = this
    // What was read is the content from here on. The rest has been cut.
    content.base = history.base
    content.entries = content.entries.filter(each => isAfter(each.zxid, history.base) && !isAfter(each.zxid, last))
    content.checkpoint = checkpoint
    content.epochs = epochs
    content.mark.reopen()
    const { generation } = checkpoint
    content.mark.advance({ generation, zxid: content.last, epochs }, this.#dependencies.now())
    this.flaws.heal()
    this.sinceCheckpoint = suffix.length
    const damage = this.lost === undefined ? undefined : { reason: this.#reason }
    return { epochs, image: imageOf(checkpoint), suffix, committed: content.mark.read()!.committed, history, damage }
  }

  /** Replaces the damaged data by a new beginning if the epochs are certain. Otherwise throws `damage`. */
  beginRepair(damage: unknown): PeerInitial['recovered'] {
    const { content } = this
    if (!new DiskOpening(content, this.flaws).repairable) throw damage
    const { epochs } = content.mark.read()!
    this.#reason = damage instanceof Error ? damage.message : String(damage)
    this.lost ??= this.#history()
    this.content = new DiskContent(epochs)
    this.flaws.heal()
    this.#dependencies.changed({ kind: 'damaged' })
    return this.open()
  }

  // --- what its peer writes, step by step

  append(entries: readonly Proposal[]): void {
    this.content.append(entries)
    this.content.mark.advance({ zxid: this.content.last }, this.#dependencies.now())
    this.sinceCheckpoint += entries.length
    this.#dependencies.changed({ kind: 'append', entries })
  }

  /** The watermark is written first: it may be behind, never ahead. */
  truncateSteps(after: Zxid): (() => void)[] {
    return [() => this.content.mark.write({ zxid: after }), () => this.#truncate(after)]
  }

  /** A promise must outlive the log that contains it. It is written to the watermark, too, before it is given. */
  epochSteps(epochs: Epochs, endsRepair: boolean): (() => void)[] {
    const steps = [() => this.#saveEpochs(epochs), () => this.content.mark.write({ epochs })]
    return endsRepair ? [...steps, () => this.#endRepair()] : steps
  }

  /** One switch. Until the watermark follows, the watermark is void by its generation. */
  installSteps(image: ReplicaImage): (() => void)[] {
    return [() => this.#install(image), () => this.#markInstalled()]
  }

  /** The tree becomes valid in one step. Then the log drops what is not needed. */
  checkpointSteps(changes: ReplicaChanges, entriesKept: number, isLost: boolean): (() => void)[] {
    // A snapshot has replaced this checkpoint.
    if (isAfter(this.content.checkpoint.zxid, changes.zxid)) return []
    return [() => this.#checkpoint(changes, isLost), () => this.#purge(entriesKept)]
  }

  #truncate(after: Zxid): void {
    const dropped = this.content.truncate(after)
    this.flaws.healLog(after)
    this.#dependencies.changed({ kind: 'truncate', after, dropped })
  }

  #saveEpochs(epochs: Epochs): void {
    const before = this.content.saveEpochs(epochs)
    this.flaws.epochs = undefined
    this.#dependencies.changed({ kind: 'epochs', epochs: this.content.epochs, before })
  }

  #endRepair(): void {
    const { lost } = this
    if (lost === undefined) return
    this.lost = undefined
    this.#dependencies.changed({ kind: 'repaired', lost })
  }

  #install(image: ReplicaImage): void {
    const dropped = this.content.install(image)
    this.flaws.healTree(this.flaws.tree.keys())
    this.flaws.healLog(undefined)
    this.flaws.oldTree = undefined
    this.sinceCheckpoint = 0
    this.#dependencies.changed({ kind: 'install', zxid: image.zxid, dropped })
  }

  #markInstalled(): void {
    const { generation, zxid } = this.content.checkpoint
    this.content.mark.write({ generation, zxid })
  }

  #checkpoint(changes: ReplicaChanges, isLost: boolean): void {
    if (isLost) loseCheckpoint(changes, this.content, this.flaws, this.#dependencies.random)
    else mixTrees(changes, this.content, this.flaws)
    this.content.writeCheckpoint(changes)
    this.sinceCheckpoint = 0
    this.#dependencies.changed({ kind: 'checkpoint', zxid: changes.zxid })
  }

  #purge(entriesKept: number): void {
    this.content.purge(entriesKept)
    this.flaws.purged(this.content.base)
    this.#dependencies.changed({ kind: 'checkpoint', zxid: this.content.checkpoint.zxid })
  }
}

export function imageOf({ zxid, time, digest, nodes, sessions }: Checkpoint): ReplicaImage {
  return { zxid, time, digest, nodes: new Map(nodes), sessions: [...sessions.values()] }
}
