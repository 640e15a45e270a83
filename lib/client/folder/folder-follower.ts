/**
 * Runs a pass whenever the folder or the subtree has changed, until its signal aborts.
 *
 * - File watchers give low latency. Polling finds the changes that they miss, as on network volumes.
 * - A failed pass is reported once and retried after a second. Only the end of the client ends the sync with an error.
 */

import { type FSWatcher, watch } from 'node:fs'
import { join } from 'node:path'
import type { ClientClock } from '../../platform/clock.ts'
import { waitFor } from '../../platform/waits.ts'
import type { Client } from '../client.ts'
import { listFolder } from './folder-listing.ts'
import { type FolderPass, type FolderSync, problemOf } from './folder-sync.ts'

/** The folder is listed this often, even if no watcher reports a change. */
const POLL_MS = 1000
/** A slow listing lengthens the interval, so that polling takes at most 5 % of the time. */
const PAUSE_PER_LISTING = 20
const noop = (): void => undefined
const NOTHING: FolderPass = { changes: [], problems: [], kept: [], warnings: [] }

export class FolderFollower {
  readonly #sync: FolderSync
  readonly #root: string
  readonly #clock: ClientClock
  readonly #report: (pass: FolderPass) => void
  #isTreeChanged = false
  #isWoken = false
  #endPause = noop
  #lastWarnings = ''

  constructor(sync: FolderSync, root: string, clock: ClientClock, report: (pass: FolderPass) => void) {
    this.#sync = sync
    this.#root = root
    this.#clock = clock
    this.#report = report
  }

  /** Resolves with the last pass when `signal` aborts. Rejects with the error that ends the client. */
  async run(client: Client<unknown>, watchedPath: string | undefined, signal: AbortSignal | undefined) {
    const watchers = new FolderWatchers(this.#root, () => this.#wake())
    const treeChanged = (): void => {
      this.#isTreeChanged = true
      this.#wake()
    }
    const events = watchedPath === undefined ? undefined : client.events$(watchedPath, { recursive: true })
    // After an error, the next pass rejects for the same reason.
    const subscription = events?.subscribe({ next: treeChanged, error: treeChanged })
    let last = NOTHING
    try {
      while (signal?.aborted !== true) {
        this.#isTreeChanged = false
        const pass = await this.#passOrProblem(client, signal)
        if (pass === undefined) break
        last = pass
        this.#reportIfNew(pass)
        await this.#nextChange(watchers, signal)
      }
      return last
    } finally {
      subscription?.unsubscribe()
      watchers.close()
    }
  }

  /** Undefined if `signal` aborted the pass. */
  async #passOrProblem(client: Client<unknown>, signal: AbortSignal | undefined): Promise<FolderPass | undefined> {
    try {
      return await this.#sync.pass()
    } catch (error) {
      if (signal?.aborted === true) return undefined
      if (hasEnded(client)) throw error
      this.#sync.state = undefined
      return { ...NOTHING, problems: [problemOf(error, this.#root)] }
    }
  }

  /** Ends the current pause, or skips the next one. */
  #wake(): void {
    this.#isWoken = true
    this.#endPause()
  }

  #reportIfNew(pass: FolderPass): void {
    const warnings = JSON.stringify([pass.problems, pass.kept, pass.warnings])
    if (pass.changes.length > 0 || warnings !== this.#lastWarnings) this.#report(pass)
    this.#lastWarnings = warnings
  }

  async #nextChange(watchers: FolderWatchers, signal: AbortSignal | undefined): Promise<void> {
    const { state } = this.#sync
    while (signal?.aborted !== true && !this.#isTreeChanged) {
      const began = this.#clock.now()
      const listing = await listFolder(this.#root).catch(() => undefined)
      if (listing !== undefined) watchers.follow(listing.folders)
      if (state !== undefined && listing?.state !== state) return
      const ms = Math.max(POLL_MS, PAUSE_PER_LISTING * (this.#clock.now() - began))
      if (!this.#isWoken)
        await waitFor<void>(this.#clock, { ms, signal }, noop, resolve => {
          this.#endPause = resolve
          return undefined
        })
      this.#isWoken = false
      if (state === undefined) return
    }
  }
}

function hasEnded(client: Client<unknown>): boolean {
  let isFinal = false
  client.state$.subscribe(state => (isFinal = state === 'closed' || state === 'expired')).unsubscribe()
  return isFinal
}

/**
 * Reports changes in a set of folders at once. It only complements polling, because watchers miss changes:
 * - A watch belongs to the inode of a folder.
 * - Some file systems report nothing, such as NFS and folders shared with a virtual machine.
 * - The system limits the number of watches.
 */
class FolderWatchers {
  readonly #root: string
  readonly #changed: () => void
  readonly #watchers = new Map<string, FSWatcher>()

  constructor(root: string, changed: () => void) {
    this.#root = root
    this.#changed = changed
  }

  /** Watches exactly these folders: path below the root → identity. A folder that was replaced has another identity. */
  follow(folders: ReadonlyMap<string, string>): void {
    const wanted = new Map([...folders].map(([path, inode]) => [`${path} ${inode}`, path]))
    for (const [key, watcher] of this.#watchers) {
      if (wanted.has(key)) continue
      watcher.close()
      this.#watchers.delete(key)
    }
    for (const [key, path] of wanted) if (!this.#watchers.has(key)) this.#add(key, path)
  }

  close(): void {
    this.follow(new Map())
  }

  #add(key: string, path: string): void {
    try {
      const watcher = watch(join(this.#root, path), () => this.#changed())
      watcher.on('error', () => watcher.close()) // the folder is gone or cannot be watched; polling covers it
      this.#watchers.set(key, watcher)
    } catch {
      // The folder cannot be watched. Polling finds its changes.
    }
  }
}
