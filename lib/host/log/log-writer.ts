/**
 * The FIFO queue of all writes to the log: append, truncate, saveEpochs and installSnapshot, by operation number. It
 * does group commit: the next group gathers during an fsync. Invariants (Z17, D2):
 *
 * - A completion is reported only after the promise of the storage has resolved.
 * - One operation runs at a time, and they complete in order.
 * - The first error is reported as one `storageFailed`. Neither another write nor a completion follows.
 */
import type { Effect } from '../../core/effect.ts'
import type { Input } from '../../core/input.ts'
import { invariant, unreachable } from '../../model/invariant.ts'
import type { Proposal } from '../../model/messages/txn.ts'
import type { Storage } from '../../storage/storage.ts'
import { storageFailed } from './storage-failure.ts'

type Kind<K extends Effect['kind']> = Extract<Effect, { readonly kind: K }>
export type LogOperation = Kind<'append'> | Kind<'truncate'> | Kind<'saveEpochs'> | Kind<'installSnapshot'>

interface LogWriterDependencies {
  readonly storage: Pick<Storage, 'append' | 'truncate' | 'saveEpochs' | 'endRepair'>
  /** Performs an installSnapshot. Resolves with its completion, which is either installed or aborted. */
  readonly installSnapshot: (effect: Kind<'installSnapshot'>) => Promise<Input>
  readonly completed: (input: Input) => void
  /** Called right before a group is written. The returned function is called when the group is durable. */
  readonly writing: (group: readonly Proposal[]) => () => void
}

/** One group is one value in LevelDB. These limits bound its size, and the memory of its encoding. */
const GROUP_PROPOSALS_MAX = 4096
const GROUP_BYTES_MAX = 8 * 1024 * 1024
/** With this many queued bytes the links pause, so that a slow disk does not fill the memory (L4, R2). */
const CONGESTED_BYTES = 64 * 1024 * 1024

export class LogWriter {
  readonly #dependencies: LogWriterDependencies
  #queue: LogOperation[] = []
  /** The size of each queued append at `submit`. It is stored because encoding the records changes the estimate. */
  #appendBytes: number[] = []
  #waitingBytes = 0
  #inFlight: Promise<void> | undefined
  #stopped = false
  #lastOp = -1
  #awaitsGrowth: (() => void)[] = []

  constructor(dependencies: LogWriterDependencies) {
    this.#dependencies = dependencies
  }

  get congested(): boolean {
    return this.#waitingBytes >= CONGESTED_BYTES
  }

  get idle(): boolean {
    return this.#queue.length === 0 && this.#inFlight === undefined
  }

  submit(operation: LogOperation): void {
    if (this.#stopped) return
    invariant(operation.op > this.#lastOp, 'storage operations come in the order of their numbers')
    this.#lastOp = operation.op
    this.#queue.push(operation)
    if (operation.kind !== 'append') return
    const bytes = bytesOf(operation.proposals)
    this.#appendBytes.push(bytes)
    this.#waitingBytes += bytes
  }

  /** Called after a batch of steps, so that the batch's appends are written as one group. */
  flush(): void {
    if (this.#inFlight === undefined && this.#queue.length > 0 && !this.#stopped) this.#inFlight = this.#run()
  }

  /** Resolves after the next group commit, or when the writer stops. */
  grown(): Promise<void> {
    if (this.#stopped) return Promise.resolve()
    return new Promise(resolve => this.#awaitsGrowth.push(resolve))
  }

  /** Stops writing and reporting. Resolves when the operation in flight has ended. */
  async stop(): Promise<void> {
    this.#stopped = true
    this.#queue = []
    this.#appendBytes = []
    this.#waitingBytes = 0
    this.#notifyGrowth()
    await this.#inFlight
  }

  async #run(): Promise<void> {
    try {
      while (this.#queue.length > 0) {
        const completion = await this.#next()
        if (this.#stopped) return
        this.#dependencies.completed(completion)
        if (completion.kind === 'logged') this.#notifyGrowth()
      }
    } catch (error) {
      if (this.#stopped) return
      this.#stopped = true
      this.#queue = []
      this.#dependencies.completed(storageFailed(error))
      this.#notifyGrowth()
    } finally {
      this.#inFlight = undefined
    }
  }

  #notifyGrowth(): void {
    for (const resolve of this.#awaitsGrowth.splice(0)) resolve()
  }

  async #next(): Promise<Input> {
    const operation = this.#queue[0]!
    if (operation.kind === 'append') return this.#append()
    this.#queue.shift()
    switch (operation.kind) {
      case 'truncate':
        await this.#dependencies.storage.truncate(operation.after)
        return { kind: 'truncated', op: operation.op }
      case 'saveEpochs':
        await this.#dependencies.storage.saveEpochs(operation.epochs)
        if (operation.endsRepair) await this.#dependencies.storage.endRepair?.()
        return { kind: 'epochsSaved', op: operation.op }
      case 'installSnapshot':
        return this.#dependencies.installSnapshot(operation)
      default:
        return unreachable(operation)
    }
  }

  /** Writes all appends up to the next other operation as one group. */
  async #append(): Promise<Input> {
    const group: Proposal[] = []
    let bytes = 0
    let count = 0
    let op = this.#queue[0]!.op
    for (const operation of this.#queue) {
      if (operation.kind !== 'append') break
      if (count > 0 && (group.length >= GROUP_PROPOSALS_MAX || bytes >= GROUP_BYTES_MAX)) break
      for (const proposal of operation.proposals) group.push(proposal)
      bytes += this.#appendBytes[count]!
      op = operation.op
      count++
    }
    this.#queue.splice(0, count)
    this.#appendBytes.splice(0, count)
    this.#waitingBytes -= bytes
    const last = group.at(-1)
    invariant(last !== undefined, 'an append holds at least one proposal')
    const durable = this.#dependencies.writing(group)
    await this.#dependencies.storage.append(group)
    durable()
    return { kind: 'logged', op, zxid: last.zxid }
  }
}

/** An estimate, which is enough to bound the memory. */
function bytesOf(proposals: readonly Proposal[]): number {
  let bytes = 0
  for (const { record, txn } of proposals) {
    if (record !== undefined) bytes += record.byteLength
    else bytes += 128 + ('data' in txn && txn.data !== null ? txn.data.byteLength : 0)
  }
  return bytes
}
