/**
 * One member of a partition: keeps its member znode, and holds as many shares as its quota allows.
 * - It stops shares above its quota and starts only shares without a holder, so members with different views converge.
 * - The next holder of a share starts when this holder's function has returned.
 * - It never runs two functions for one share, even if it has lost its member znode and rejoined.
 */
import { combineLatest, type Observable, Subject, startWith } from 'rxjs'
import { internalsOf } from '../../client/session/client-internals.ts'
import { hasCode, type ZooKeeperError } from '../../model/errors.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { onAbort } from '../../platform/waits.ts'
import { ConcurrencyLimit, callsAtOnce } from '../lease/concurrency-limit.ts'
import { createContender } from '../lease/contender.ts'
import { Lease } from '../lease/lease.ts'
import { Retry, unlessStale, withLimits } from '../lease/scope.ts'
import type { AnyClient } from '../lease/znodes.ts'
import { electionAt, leadIn } from '../locks/lead.ts'
import {
  inOrder,
  MEMBER,
  membersPath,
  type PartitionView,
  partitionView$,
  quotaOf,
  sharePath,
} from './partition-view.ts'

interface RunContext {
  readonly zk: AnyClient
  readonly path: string
  /** The name that other members see. */
  readonly name: string
  /** The partition's option `acl`. */
  readonly acl: Acl | undefined
  readonly shares$: Observable<readonly string[]>
  readonly work: (lease: Lease, share: string) => Promise<void>
  readonly onShares: ((shares: readonly string[]) => void) | undefined
  readonly beforeRelease: ((share: string) => Promise<unknown>) | undefined
  /** Of each wait to join, in ms. */
  readonly timeout: number | undefined
}

interface Task {
  readonly stop: AbortController
  /** The share is held, and its function runs. */
  running: boolean
  readonly ended: Promise<void>
}

/** The calls for a thousand shares must leave room for those of the application. */
const MOVES_AT_ONCE = 250
const NEVER = new AbortController().signal

export class PartitionRun {
  readonly #context: RunContext
  readonly #stop = new AbortController()
  readonly #tasks = new Map<string, Task>()
  readonly #changes = new Subject<void>()
  readonly #starts: ConcurrencyLimit
  readonly #releases: ConcurrencyLimit
  #failure: { readonly error: unknown } | undefined
  #reported: string | undefined

  constructor(context: RunContext) {
    const atOnce = callsAtOnce(internalsOf(context.zk), MOVES_AT_ONCE)
    this.#context = context
    this.#starts = new ConcurrencyLimit(atOnce)
    this.#releases = new ConcurrencyLimit(atOnce)
  }

  stop(): void {
    this.#stop.abort()
  }

  /** Resolves after `stop()`, when all functions have returned. Rejects with the first error. */
  async run(): Promise<void> {
    try {
      const retry = new Retry(internalsOf(this.#context.zk), this.#stop.signal)
      while (!this.#stop.signal.aborted) {
        const loss = await this.#takePart()
        // The client may not watch its member znode.
        if (hasCode(loss?.cause, 'NO_AUTH')) throw loss?.cause
        await retry.after(loss)
      }
    } catch (error) {
      if (!this.#stop.signal.aborted) this.#fail(error)
    }
    await Promise.all([...this.#tasks.values()].map(({ ended }) => ended))
    if (this.#failure !== undefined) throw this.#failure.error
  }

  /** Joins, and resolves when the member znode is gone, with the reason of a loss. That stops the member's shares. */
  async #takePart(): Promise<ZooKeeperError | undefined> {
    const { zk, path, name, acl, shares$, timeout } = this.#context
    const { signal } = this.#stop
    const join = (limits: AbortSignal) => createContender(zk, membersPath(path), MEMBER, name, limits, acl)
    const contender = await (timeout === undefined
      ? join(signal)
      : withLimits(internalsOf(zk), `joining ${path}`, { signal, timeout, background: true }, join))
    const member = new Lease({ zk, ...contender })
    // Leave the group first, so the others can take each share as soon as it is released.
    const leave = (): void => {
      member.release().catch(error => this.#fail(error))
    }
    const unlisten = onAbort(signal, leave)
    if (signal.aborted) leave()
    const views$ = unlessStale(partitionView$(zk, path))
    const states = combineLatest([views$, shares$, this.#changes.pipe(startWith(undefined))])
    const balancing = states.subscribe({
      next: ([view, shares]) => this.#balance(view, shares, contender.name),
      error: error => member.signal.aborted || this.#fail(error),
    })
    const loss = await member.lost
    balancing.unsubscribe()
    unlisten()
    for (const { stop } of this.#tasks.values()) stop.abort()
    return loss
  }

  #balance({ members, holders }: PartitionView, shares: readonly string[], id: string): void {
    const rank = members.findIndex(member => member.id === id)
    if (rank < 0 || this.#stop.signal.aborted) return
    const quota = quotaOf(rank, members.length, shares.length)
    const present = new Set(shares)
    const mine: Task[] = []
    for (const [share, task] of this.#tasks) {
      const overtaken = !task.running && (holders.get(share) ?? id) !== id
      if (!present.has(share) || overtaken) task.stop.abort()
      if (!task.stop.signal.aborted) mine.push(task)
    }
    for (const { stop } of mine.slice(quota)) stop.abort()
    const free = shares.filter(share => !holders.has(share) && !this.#tasks.has(share))
    // Members that start at the same time pick different shares.
    const first = Math.floor((rank * free.length) / members.length)
    for (const share of [...free.slice(first), ...free.slice(0, first)].slice(0, Math.max(0, quota - mine.length)))
      this.#begin(share, id)
    this.#report()
  }

  #begin(share: string, id: string): void {
    const { zk, path, acl, work, beforeRelease } = this.#context
    const stop = new AbortController()
    const release = new AbortController()
    onAbort(stop.signal, () => {
      if (task.running && beforeRelease) void beforeRelease(share).then(() => release.abort())
      else release.abort()
    })
    const { promise: start, resolve: started } = Promise.withResolvers<void>()
    const run = async (lease: Lease): Promise<void> => {
      started()
      task.running = true
      this.#report()
      try {
        await work(lease, share)
        // A share whose function has returned stays with this member until it moves.
        await lease.lost
      } finally {
        task.running = false
        // The share is released when this function has returned.
        if (stop.signal.aborted) await this.#releases.enter(NEVER, ended)
      }
    }
    const ended: Promise<void> = this.#starts
      .enter(stop.signal, start)
      .then(() => leadIn(zk, electionAt(sharePath(path, share), acl), id, run, { signal: release.signal }))
      .catch(error => stop.signal.aborted || this.#fail(error))
      .then(() => {
        started()
        this.#tasks.delete(share)
        this.#report()
        this.#changes.next()
      })
    const task: Task = { stop, running: false, ended }
    this.#tasks.set(share, task)
  }

  /** Reports this member's shares to the application, unless one is starting or stopping. */
  #report(): void {
    const tasks = [...this.#tasks]
    if (tasks.some(([, { running, stop }]) => !running || stop.signal.aborted)) return
    const shares = inOrder(tasks.map(([share]) => share))
    const reported = shares.join('/')
    if (reported === this.#reported) return
    this.#reported = reported
    try {
      this.#context.onShares?.(shares)
    } catch (error) {
      this.#fail(error)
    }
  }

  #fail(error: unknown): void {
    this.#failure ??= { error }
    this.stop()
  }
}
