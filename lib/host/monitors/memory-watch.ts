/**
 * Warns when the heap or the process nears its limit. It has the core refuse writes that grow the tree near the heap
 * limit of the peer's own thread (D12), and when a large tree fills the container (resident-limit.ts).
 * - Garbage causes no refusal: only the figure after a collection that this class has asked for begins one.
 * - It never collects in the application's thread, and refuses nothing for that heap.
 */
import type { Input, MemoryLevel } from '../../core/input.ts'
import { causeFields, type HealthCause, warningCause } from '../../model/health-causes.ts'
import type { Proposal } from '../../model/messages/txn.ts'
import type { Clock } from '../../platform/clock.ts'
import type { Logger } from '../../platform/logger.ts'
import { QUICK_HEAP_BYTES_MAX } from '../../platform/memory/garbage-limit.ts'
import type { HeapUse, MemoryGauge, MemoryUse } from '../../platform/memory-gauge.ts'
import { scheduleCheck } from '../../platform/waits.ts'
import { RESIDENT_REFUSES, ResidentLimit } from './resident-limit.ts'

// Shares of the heap. V8 collects at the latest halfway to the limit, so the warning comes before the refusal.
const HEAP_WARNS = 0.6
/** From here on, V8 ends a thread whose collections take most of its time. */
const HEAP_ENDS = 0.8
/** A refusal ends this far below its start. */
export const HEAP_RESUMES_BELOW = 0.05
/** A tree that has grown by this factor since the last collection may have filled the heap. */
const TREE_GROWTH = 1.03
/** A tree that has shrunk by this factor may have freed the heap. */
const TREE_SHRINKAGE = 0.9
/** The first collection requests a checkpoint, and the second frees what that has released. */
const COLLECTIONS_AFTER_DELETES = 2

const MIB = 1024 * 1024
/** The compiled code of Node.js and of a peer can take this much, and no delete frees it. */
const CODE_BYTES = 18 * MIB
/** What the writes between two collections can add. The refusal begins this far below HEAP_ENDS. */
const MARGIN_BYTES = 3 * MIB
/** A tiny heap has no room for that margin beside the code. */
const REFUSAL_BYTES_MIN = 20 * MIB
/** The share of the time for collections that can end a warning or a refusal. An idle thread has no others. */
const TIME_SHARES = { near: 0.001, full: 0.02 }
const POLL_MS = 1000
/** Writes can fill the memory between two polls. A heap near its limit is measured after each group commit. */
const WRITING_POLL_MS = 20
/** Less log than this cannot fill memory that has ample room: it takes about ten times its size at most. */
const UNMEASURED_BYTES_MAX = 16 * 1024

interface MemoryWatchDependencies {
  readonly clock: Pick<Clock, 'now' | 'schedule' | 'scheduleCoarse'>
  readonly logger: Logger
  readonly ownThread: boolean
  readonly znodeCount: () => number
  /** An estimate of the memory that the tree takes. */
  readonly treeBytes: () => number
  readonly input: (input: Input) => void
  /** Requests a checkpoint, which releases the objects of changed znodes. */
  readonly checkpoint: () => void
  /** Tells the linked members of a new level of the container. */
  readonly announce: (container: MemoryLevel) => void
  readonly changed: () => void
}

export class MemoryWatch {
  /** After the last full collection. Undefined if it is not measured. */
  heap: MemoryUse | undefined
  resident: MemoryUse | undefined
  /** As the core knows them. */
  levels: { readonly heap: MemoryLevel; readonly container: MemoryLevel } = { heap: 'ample', container: 'ample' }
  readonly #dependencies: MemoryWatchDependencies
  #gauge: MemoryGauge | undefined
  readonly #residentLimit = new ResidentLimit()
  #heapLevel: MemoryLevel = 'ample'
  #measuredAt = 0
  #unmeasuredBytes = 0
  #collecting: Promise<void> | undefined
  #lastCollection = { endedAt: Number.NEGATIVE_INFINITY, tookMs: 0, znodeCount: 0 }
  /** The most znodes since the tree last shrank. */
  #znodeCountMax = 0
  #earlyCollections = 0
  #collects: boolean
  #cancelPoll: (() => void) | undefined

  constructor(dependencies: MemoryWatchDependencies) {
    this.#dependencies = dependencies
    this.#collects = dependencies.ownThread
  }

  get refuses(): boolean {
    return this.levels.heap === 'full' || this.levels.container === 'full'
  }

  get cause(): HealthCause | undefined {
    const { heap, resident } = this
    if (this.refuses) return warningCause('memory-low', this.#refusal)
    if (heap !== undefined && heap.used >= warningBytes(heap.limit))
      return warningCause('memory-low', `the heap nears its limit: ${figures(heap)}`)
    if (resident === undefined || resident.used < RESIDENT_REFUSES * resident.limit) return undefined
    return warningCause('memory-low', `this process nears its memory limit: ${figures(resident)}`)
  }

  /** The endpoint that measures with this gauge. Without one, the class reports nothing. */
  watching(gauge: MemoryGauge) {
    return {
      open: async () => {
        this.#gauge = gauge
        this.#poll(gauge)
      },
      close: async () => {
        this.#gauge = undefined
        this.#cancelPoll?.()
        await this.#collecting
      },
    }
  }

  /** Called after each group commit. */
  logged(group: readonly Pick<Proposal, 'record'>[]): void {
    if (this.#gauge === undefined) return
    // A standalone peer with its log in memory encodes no records, so their size is unknown.
    for (const { record } of group) this.#unmeasuredBytes += record?.length ?? UNMEASURED_BYTES_MAX
    const isAmple = this.levels.heap === 'ample' && this.levels.container === 'ample'
    if (isAmple && this.#unmeasuredBytes < UNMEASURED_BYTES_MAX) return
    if (this.#dependencies.clock.now() - this.#measuredAt >= WRITING_POLL_MS) this.#measure(this.#gauge)
    else if (this.#heapLevel === 'near') this.#measureHeap(this.#gauge)
  }

  get #refusal(): string {
    if (this.#heapLevel === 'full') return `${HEAP_FULL}: ${figures(this.heap!)}`
    const tree = `the tree takes ${Math.round(this.#dependencies.treeBytes() / MIB)} MiB`
    return `${MEMORY_FULL}: ${figures(this.resident!)}, and ${tree}`
  }

  #poll(gauge: MemoryGauge): void {
    this.#cancelPoll = scheduleCheck(this.#dependencies.clock, POLL_MS, () => this.#poll(gauge))
    this.#measure(gauge)
  }

  #measure(gauge: MemoryGauge): void {
    const { clock, treeBytes } = this.#dependencies
    this.#measuredAt = clock.now()
    this.#unmeasuredBytes = 0
    // The last figure stands in during a shortage of file descriptors.
    this.resident = gauge.resident() ?? this.resident
    if (this.resident !== undefined) this.#residentLimit.review(this.resident, treeBytes())
    this.#measureHeap(gauge)
    this.#report()
  }

  #measureHeap(gauge: MemoryGauge): void {
    const heap = gauge.heap()
    if (heap === undefined || this.#collecting !== undefined) return
    this.#review(heap, false)
    this.#noteDeletes()
    if (!this.#needsCollection(heap)) return
    this.#collecting = this.#collect(gauge).finally(() => {
      this.#collecting = undefined
    })
  }

  #noteDeletes(): void {
    const count = this.#dependencies.znodeCount()
    const hasShrunk = count < TREE_SHRINKAGE * this.#znodeCountMax
    if (hasShrunk) this.#earlyCollections = COLLECTIONS_AFTER_DELETES
    if (hasShrunk || count > this.#znodeCountMax) this.#znodeCountMax = count
  }

  #needsCollection({ used, kept, limit }: HeapUse): boolean {
    if (!this.#collects) return false
    const { endedAt, tookMs, znodeCount } = this.#lastCollection
    const isDue = (share: number) => this.#measuredAt - endedAt >= Math.max(POLL_MS / 2, tookMs / share)
    if (this.#heapLevel === 'full') return isDue(TIME_SHARES.full)
    if (kept >= refusalBytes(limit)) return true
    // The collections of V8 must have found a large heap full first.
    if (used > QUICK_HEAP_BYTES_MAX) return false
    if (used >= refusalBytes(limit) && this.#dependencies.znodeCount() > TREE_GROWTH * znodeCount) return true
    return this.#heapLevel === 'near' && isDue(this.#earlyCollections > 0 ? TIME_SHARES.full : TIME_SHARES.near)
  }

  async #collect(gauge: MemoryGauge): Promise<void> {
    const { clock, logger, znodeCount } = this.#dependencies
    const began = clock.now()
    if (this.#earlyCollections > 0) this.#earlyCollections--
    await gauge.collect().catch(error => {
      this.#collects = false
      logger.warn('this runtime collects no garbage on request, so a full heap only causes a warning', { error })
    })
    if (this.#gauge === undefined) return
    this.#lastCollection = { endedAt: clock.now(), tookMs: clock.now() - began, znodeCount: znodeCount() }
    this.#review(gauge.heap()!, true)
  }

  /** V8 collects while the thread runs, so its own figure can include garbage. */
  #review({ kept, limit }: HeapUse, hasCollected: boolean): void {
    const isNear = this.#collects && kept >= HEAP_WARNS * limit
    if (isNear && kept !== this.heap?.used) this.#dependencies.checkpoint()
    this.heap = { used: kept, limit }
    const isFull =
      this.#heapLevel === 'full'
        ? kept >= refusalBytes(limit) - HEAP_RESUMES_BELOW * limit
        : hasCollected && kept >= refusalBytes(limit)
    this.#heapLevel = !isNear ? 'ample' : isFull ? 'full' : 'near'
    this.#report()
  }

  #report(): void {
    const { logger, input, announce, changed } = this.#dependencies
    const { levels: before, refuses: refused } = this
    const [heap, container] = [this.#heapLevel, this.#residentLimit.level]
    if (heap === before.heap && container === before.container) return
    this.levels = { heap, container }
    if (this.refuses && !refused) logger.error(this.#refusal, causeFields('memory-low'))
    else if (refused && !this.refuses) logger.info('memory has room again: all writes are taken')
    if (heap !== before.heap) input({ kind: 'heapSpace', level: heap })
    if (container !== before.container) {
      input({ kind: 'containerSpace', level: container })
      announce(container)
    }
    changed()
  }
}

const HEAP_FULL = 'the heap is nearly full, so writes that grow the tree are refused (STORAGE_LOW)'
const MEMORY_FULL = 'the memory of this process is nearly full, so writes that grow the tree are refused (STORAGE_LOW)'

function refusalBytes(limit: number): number {
  return Math.max(HEAP_ENDS * limit - MARGIN_BYTES, Math.min(REFUSAL_BYTES_MIN, HEAP_ENDS * limit))
}

export function warningBytes(limit: number): number {
  return Math.max(HEAP_WARNS * limit, Math.min(CODE_BYTES, (HEAP_ENDS - HEAP_RESUMES_BELOW) * limit))
}

export function figures({ used, limit }: MemoryUse): string {
  return `${Math.round(used / MIB)} of ${Math.round(limit / MIB)} MiB`
}
