/**
 * The disk of one peer in a simulated world: how long writes take, which fail, and what a crash leaves.
 * - Operations complete in order, one at a time. Appends that wait together are one operation.
 * - A completion is reported after the state has changed.
 * - After the first failure nothing is written and nothing completes (D2).
 * - A crash, or the stop after a failure, loses the waiting writes. Of the outstanding ones it keeps a prefix or any
 *   subset, and the last may be torn.
 * Mirrors host/log/log-writer.ts and host/log/checkpointer.ts.
 */
import type { Effect } from '../../../../lib/core/effect.ts'
import type { Input } from '../../../../lib/core/input.ts'
import type { PeerInitial } from '../../../../lib/core/peer.ts'
import { hasCode, ZooKeeperError } from '../../../../lib/model/errors.ts'
import type { LinkId } from '../../../../lib/model/ids.ts'
import type { Epochs } from '../../../../lib/model/messages/log-summary.ts'
import type { Proposal } from '../../../../lib/model/messages/txn.ts'
import type { ReplicaImage } from '../../../../lib/model/tree/replica-image.ts'
import type { Zxid } from '../../../../lib/model/zxid.ts'
import type { DamageKind } from './disk-damage.ts'
import {
  type DiskOperation,
  imageOf,
  type LostHistory,
  SimulatedStore,
  type StoreDependencies,
} from './simulated-store.ts'

export type { DiskChange, DiskOperation, LostHistory } from './simulated-store.ts'

type CheckpointEffect = Extract<Effect, { readonly kind: 'checkpoint' }>

/** A snapshot that a learner is receiving. It can be installed once it has ended. */
export type ArrivingSnapshot = { state: 'open' | 'broken' } | { state: 'ended'; image: ReplicaImage }

/** A fault of the next write: it fails, or it is reported done but is not. */
export const writeFaultKinds = ['syncFails', 'writeFails', 'lostWrite', 'misdirectedWrite', 'rotSnapshot'] as const
export type WriteFault = (typeof writeFaultKinds)[number]
/** All faults of a disk, by their names in test/simulation/README.md. */
export type DiskFault = DamageKind | WriteFault | 'unsyncedLost' | 'tornWrite' | 'readError' | 'fullDisk' | 'stuckDisk'

/** The writes that each fault can affect. */
const FITS: Readonly<Record<WriteFault, readonly (DiskOperation['kind'] | 'checkpoint')[]>> = {
  syncFails: ['append', 'truncate', 'saveEpochs', 'installSnapshot', 'checkpoint'],
  writeFails: ['append', 'truncate', 'saveEpochs', 'installSnapshot', 'checkpoint'],
  lostWrite: ['append', 'saveEpochs', 'checkpoint'],
  misdirectedWrite: ['append'],
  rotSnapshot: ['installSnapshot'],
}

export interface DiskOptions {
  /** A checkpoint is due after this many appended entries. */
  readonly checkpointEntries: number
  /** Entries kept that are older than a checkpoint. */
  readonly entriesKept: number
  readonly latencyMs: () => number
}

export interface DiskDependencies extends StoreDependencies {
  readonly after: (delayMs: number, run: () => void) => void
  readonly complete: (input: Input) => void
  /** A fault has taken effect. */
  readonly happened: (fault: DiskFault) => void
}

export class SimulatedDisk {
  readonly #options: DiskOptions
  readonly #dependencies: DiskDependencies
  /** What survives a crash. */
  readonly store: SimulatedStore
  /** The disk is full: every write fails until space is freed. */
  full = false
  /** The next read fails. */
  failRead = false
  /** Whether enough other peers hold this entry, so that losing it here unnoticed does no harm. */
  mayLose: (zxid: Zxid) => boolean = () => false
  /** Whether data on this disk may be damaged now. Called when a write is about to be lost or misdirected. */
  mayDamage: () => boolean = () => false
  /** Whether such a write must wait. Called again after `release`. For scripts. */
  holds: (write: DiskOperation['kind'] | 'checkpoint') => boolean = () => false
  /**
   * A power failure keeps this many of the outstanding log writes and tree writes. Random if undefined. For scripts.
   */
  keeps: number | undefined
  #held: (() => void)[] = []
  #queue: DiskOperation[] = []
  #inFlight: DiskOperation[] | undefined
  #checkpoints: CheckpointEffect[] = []
  #checkpointing = false
  #snapshots = new Map<LinkId, ArrivingSnapshot>()
  #askedAt = 0
  #life = 0
  /** What failed first. A write that was in flight elsewhere is then in doubt until the peer has stopped. */
  #failed: 'log' | 'tree' | 'read' | undefined
  #stallMs = 0
  #fault: WriteFault | undefined

  constructor(options: DiskOptions, dependencies: DiskDependencies) {
    this.#options = options
    this.#dependencies = dependencies
    this.store = new SimulatedStore(dependencies)
  }

  get epochs(): Epochs {
    return this.store.content.epochs
  }
  get base(): Zxid {
    return this.store.content.base
  }
  get entries(): readonly Proposal[] {
    return this.store.content.entries
  }
  /** The last zxid on the disk. */
  get last(): Zxid {
    return this.store.content.last
  }
  get checkpointZxid(): Zxid {
    return this.store.content.checkpoint.zxid
  }
  get lost(): LostHistory | undefined {
    return this.store.lost
  }
  get wiped(): LostHistory | undefined {
    return this.store.wiped
  }
  get damaged(): boolean {
    return this.store.damaged
  }
  /** True from a failure until the peer starts again. */
  get failed(): boolean {
    return this.#failed !== undefined
  }

  /** Nothing waits and nothing is in flight. */
  get idle(): boolean {
    return this.#queue.length === 0 && this.#inFlight === undefined
  }

  /** A snapshot is about to replace the content of this disk. */
  get isInstalling(): boolean {
    return [...this.#queue, ...(this.#inFlight ?? [])].some(each => each.kind === 'installSnapshot')
  }

  /** Whether this disk has been given the entry, in its log or below. */
  covers(zxid: Zxid): boolean {
    return this.store.content.covers(zxid)
  }

  /** Whether a crash could tear a write now. */
  get mayTear(): boolean {
    const { mark } = this.store.content
    mark.settle(this.#dependencies.now())
    return this.#inFlight?.[0]?.kind === 'append' || mark.pending
  }

  /** Whether a write that this fault fits has been requested and is not done. */
  awaits(fault: WriteFault): boolean {
    const kinds = [...this.#queue, ...(this.#inFlight ?? []), ...this.#checkpoints].map(each => each.kind)
    return kinds.some(kind => FITS[fault].includes(kind))
  }

  /** The fault happens to the next write that it fits. */
  failNext(fault: WriteFault | undefined): void {
    this.#fault = fault
  }

  /** Delays the next operation by `delayMs`. */
  stall(delayMs: number): void {
    this.#stallMs = delayMs
  }

  /** Call this when `holds` has changed its answer. */
  release(): void {
    const held = this.#held
    this.#held = []
    for (const run of held) run()
  }

  // --- what its peer reads; throws what a store would reject with

  open(): PeerInitial['recovered'] {
    this.#read()
    if (this.full) {
      this.#dependencies.happened('fullDisk')
      throw new ZooKeeperError('STORAGE_FAILED', 'the simulated disk is full')
    }
    return this.store.open()
  }

  beginRepair(damage: unknown): PeerInitial['recovered'] {
    return this.store.beginRepair(damage)
  }

  /** The entries after `after`, or undefined if the log begins later. */
  historyAfter(after: Zxid, count: number): readonly Proposal[] | undefined {
    this.#read()
    try {
      return this.store.historyAfter(after, count)
    } catch (error) {
      const base = hasCode(error, 'DATA_CORRUPT') ? this.store.leaveBehind() : undefined
      if (base === undefined) throw error
      this.#dependencies.complete({ kind: 'historyLost', base })
      return undefined
    }
  }

  image(): ReplicaImage {
    this.#read()
    return this.store.image()
  }

  #read(): void {
    if (!this.failRead) return
    this.failRead = false
    this.#dependencies.happened('readError')
    throw new ZooKeeperError('STORAGE_FAILED', 'the simulated disk cannot be read')
  }

  /** A failed read was reported to the peer. As after a failed write, nothing more is written (D2). */
  failedRead(): void {
    this.#failed ??= 'read'
  }

  // --- what its peer writes

  submit(operation: DiskOperation): void {
    if (this.failed) return
    this.#queue.push(operation)
    this.#begin()
  }

  submitCheckpoint(checkpoint: CheckpointEffect): void {
    if (this.failed) return
    this.#checkpoints.push(checkpoint)
    this.#beginCheckpoint()
  }

  markCommitted(zxid: Zxid): void {
    if (!this.failed) this.store.content.mark.markCommitted(zxid, this.#dependencies.now())
  }

  /** The peer closes its store, which writes a pending watermark. */
  close(): void {
    const { mark } = this.store.content
    if (!this.failed && mark.pending) mark.write({})
  }

  snapshotBegins(link: LinkId): void {
    this.#snapshots.set(link, { state: 'open' })
  }

  snapshotEnds(link: LinkId, image: ReplicaImage): void {
    if (this.#snapshots.get(link)?.state !== 'open') return
    this.#snapshots.set(link, { state: 'ended', image })
    this.#begin()
  }

  linkClosed(link: LinkId): void {
    if (this.#snapshots.get(link)?.state === 'open') this.#snapshots.set(link, { state: 'broken' })
    this.#begin()
  }

  /** The power fails. */
  crash(): void {
    this.#losePower()
    this.store.settleFlaws(this.mayLose)
    this.#life += 1
    this.#queue = []
    this.#inFlight = undefined
    this.#checkpoints = []
    this.#checkpointing = false
    this.#snapshots.clear()
    this.#held = []
    this.#askedAt = 0
    this.#failed = undefined
    this.#fault = undefined
    this.#stallMs = 0
    this.failRead = false
  }

  /** Keeps a prefix or any subset of the outstanding writes. The last of them may be torn. */
  #losePower(): void {
    const { random, now, happened } = this.#dependencies
    const { content, flaws } = this.store
    content.mark.settle(now())
    if (this.keeps !== undefined) return this.#keepExactly(this.keeps)
    const outstanding: ('log' | 'tree' | 'mark')[] = []
    if (this.#inFlight !== undefined && this.#failed !== 'log') outstanding.push('log')
    if (this.#checkpointing && this.#failed !== 'tree') outstanding.push('tree')
    if (content.mark.pending) outstanding.push('mark')
    if (outstanding.length === 0) return
    const prefix = random.below(outstanding.length + 1)
    const kept = random.withProbability(0.5)
      ? outstanding.slice(0, prefix)
      : outstanding.filter(() => random.withProbability(0.5))
    if (kept.includes('log')) this.#keepPart(this.#inFlight!)
    else if (outstanding.includes('log') && this.#inFlight![0]!.kind === 'append' && random.withProbability(0.3)) {
      flaws.tornTail = true
      happened('tornWrite')
    }
    if (kept.includes('tree')) this.#some(this.#checkpointSteps(this.#checkpoints[0]!, false))
    // On a damaged disk, a torn watermark would put both log and watermark in doubt. Only one fault may occur at a time.
    const torn = kept.includes('mark') && !flaws.any && random.withProbability(0.5)
    content.mark.crash(now(), torn ? 'torn' : kept.includes('mark') ? 'kept' : 'absent')
    if (torn) happened('tornWrite')
    if (kept.length < outstanding.length) happened('unsyncedLost')
  }

  #keepExactly(count: number): void {
    const log = this.#inFlight === undefined || this.#failed === 'log' ? [] : this.#stepsOf(this.#inFlight)
    const tree =
      this.#checkpointing && this.#failed !== 'tree' ? this.#checkpointSteps(this.#checkpoints[0]!, false) : []
    for (const steps of [log, tree]) for (const step of steps.slice(0, count)) step()
    this.store.content.mark.crash(this.#dependencies.now(), 'absent')
  }

  #keepPart(operations: readonly DiskOperation[]): void {
    const entries = entriesOf(operations)
    if (entries.length > 0) this.store.append(entries.slice(0, 1 + this.#dependencies.random.below(entries.length)))
    else this.#some(this.#stepsOf(operations))
  }

  /** Performs at least the first step. */
  #some(steps: readonly (() => void)[]): void {
    for (const step of steps.slice(0, 1 + this.#dependencies.random.below(steps.length))) step()
  }

  #begin(): void {
    const first = this.#queue[0]
    if (this.#inFlight !== undefined || first === undefined || this.failed) return
    let operations: DiskOperation[]
    if (first.kind === 'append') {
      const end = this.#queue.findIndex(each => each.kind !== 'append')
      operations = this.#queue.splice(0, end === -1 ? this.#queue.length : end)
    } else {
      if (
        first.kind === 'installSnapshot' &&
        (this.#checkpointing || this.#snapshots.get(first.link)?.state === 'open')
      )
        return
      operations = this.#queue.splice(0, 1)
    }
    this.#inFlight = operations
    this.#later(() => this.#end(operations))
  }

  #end(operations: readonly DiskOperation[]): void {
    if (this.failed) return
    const last = operations.at(-1)!
    if (this.holds(last.kind)) return this.#hold(() => this.#end(operations))
    if (last.kind === 'installSnapshot' && this.#snapshots.get(last.link)?.state !== 'ended') {
      this.#inFlight = undefined
      this.#snapshots.delete(last.link)
      this.#begin()
      return this.#dependencies.complete({ kind: 'snapshotAborted', op: last.op })
    }
    const fault = this.#takeFault(last.kind)
    const before = this.epochs
    const steps = this.#stepsOf(operations)
    if (fault === 'syncFails' || fault === 'writeFails' || fault === 'fullDisk') {
      if (fault !== 'syncFails' && last.kind === 'append' && this.#dependencies.random.withProbability(0.3))
        this.store.flaws.tornTail = true
      return this.#breakOff('log', steps, fault)
    }
    if (fault === 'rotSnapshot') return this.#reportFailure('log', 'DATA_CORRUPT', fault)
    this.#inFlight = undefined
    for (const step of steps) step()
    if (fault !== undefined && this.store.mislead(fault, last, entriesOf(operations), before))
      this.#dependencies.happened(fault)
    if (last.kind === 'installSnapshot') this.#snapshots.delete(last.link)
    this.#begin()
    this.#dependencies.complete(this.#completion(last))
    if (last.kind === 'append') this.#askForCheckpoint()
  }

  #completion(operation: DiskOperation): Input {
    const { op } = operation
    switch (operation.kind) {
      case 'append':
        return { kind: 'logged', op, zxid: operation.proposals.at(-1)!.zxid }
      case 'truncate':
        return { kind: 'truncated', op }
      case 'saveEpochs':
        return { kind: 'epochsSaved', op }
      case 'installSnapshot':
        return { kind: 'snapshotInstalled', op, image: imageOf(this.store.content.checkpoint) }
    }
  }

  /** The synced writes of an operation, in order. A crash or a failure may come between any two. */
  #stepsOf(operations: readonly DiskOperation[]): (() => void)[] {
    const { store } = this
    const operation = operations.at(-1)!
    switch (operation.kind) {
      case 'append':
        return [() => store.append(entriesOf(operations))]
      case 'truncate':
        return store.truncateSteps(operation.after)
      case 'saveEpochs':
        return store.epochSteps(operation.epochs, operation.endsRepair === true)
      case 'installSnapshot': {
        const snapshot = this.#snapshots.get(operation.link)
        return snapshot?.state === 'ended' ? store.installSteps(snapshot.image) : []
      }
    }
  }

  #takeFault(kind: DiskOperation['kind'] | 'checkpoint'): WriteFault | 'fullDisk' | undefined {
    if (this.full) return 'fullDisk'
    const fault = this.#fault
    if (fault === undefined || !FITS[fault].includes(kind)) return undefined
    if ((fault === 'lostWrite' || fault === 'misdirectedWrite') && !this.mayDamage()) return undefined
    this.#fault = undefined
    return fault
  }

  /** What is on the disk is unknown now (D4). After a failed sync, even all of it may be there. */
  #breakOff(
    where: 'log' | 'tree',
    steps: readonly (() => void)[],
    fault: 'syncFails' | 'writeFails' | 'fullDisk',
  ): void {
    const done = this.#dependencies.random.below(steps.length + (fault === 'syncFails' ? 1 : 0))
    for (const step of steps.slice(0, done)) step()
    this.#reportFailure(where, 'STORAGE_FAILED', fault)
  }

  #reportFailure(where: 'log' | 'tree', code: 'STORAGE_FAILED' | 'DATA_CORRUPT', fault: DiskFault): void {
    this.#failed = where
    this.#dependencies.happened(fault)
    this.#dependencies.complete({ kind: 'storageFailed', code, reason: `the simulated disk failed: ${fault}` })
  }

  #askForCheckpoint(): void {
    const { sinceCheckpoint } = this.store
    if (this.#checkpointing || sinceCheckpoint < this.#askedAt + this.#options.checkpointEntries) return
    this.#askedAt = sinceCheckpoint
    this.#dependencies.complete({ kind: 'checkpointDue' })
  }

  #beginCheckpoint(): void {
    const next = this.#checkpoints[0]
    if (this.#checkpointing || next === undefined || this.failed) return
    this.#checkpointing = true
    this.#later(() => this.#endCheckpoint(next))
  }

  #endCheckpoint(checkpoint: CheckpointEffect): void {
    if (this.failed) return
    if (this.holds('checkpoint')) return this.#hold(() => this.#endCheckpoint(checkpoint))
    const { op, changes } = checkpoint
    const fault = this.#takeFault('checkpoint')
    const steps = this.#checkpointSteps(checkpoint, fault === 'lostWrite')
    if (fault === 'syncFails' || fault === 'writeFails' || fault === 'fullDisk')
      return this.#breakOff('tree', steps, fault)
    for (const step of steps) step()
    if (fault !== undefined) this.#dependencies.happened(fault)
    this.#checkpoints.shift()
    this.#checkpointing = false
    this.#askedAt = 0
    this.#beginCheckpoint()
    this.#begin()
    this.#dependencies.complete({ kind: 'checkpointed', op, zxid: changes.zxid, base: this.base })
  }

  #checkpointSteps({ changes }: CheckpointEffect, isLost: boolean): (() => void)[] {
    return this.store.checkpointSteps(changes, this.#options.entriesKept, isLost)
  }

  #hold(run: () => void): void {
    this.#held.push(run)
  }

  #later(run: () => void): void {
    const life = this.#life
    const delayMs = this.#options.latencyMs() + this.#stallMs
    if (this.#stallMs > 0) this.#dependencies.happened('stuckDisk')
    this.#stallMs = 0
    this.#dependencies.after(delayMs, () => {
      if (life === this.#life) run()
    })
  }
}

function entriesOf(operations: readonly DiskOperation[]): readonly Proposal[] {
  const [only] = operations
  if (operations.length === 1 && only?.kind === 'append') return only.proposals
  const entries: Proposal[] = []
  for (const each of operations) if (each.kind === 'append') entries.push(...each.proposals)
  return entries
}
