/**
 * Finds the previous value for a change that is replayed from the log. A change names the version that it replaces by
 * its zxid, and only that version is used. So a value is either exact or undefined.
 *
 * - Versions that the replay has passed are cached.
 * - Older ones are looked up in the log one by one. After LOOK_UPS_MAX, scans that read no entry twice take over.
 */
import type { HistorySummary } from '../../model/messages/log-summary.ts'
import { earlier, isAfter, isAtMost, sameZxid, type Zxid, zxid } from '../../model/zxid.ts'
import type { Storage } from '../../storage/storage.ts'
import { loggedChanges } from './txn-changes.ts'

/** A look-up decodes up to 256 KiB of log: some milliseconds. */
const LOOK_UPS_MAX = 100
/** The size of the cache. Each znode counts with its data and 100 bytes. */
const CACHE_BYTES_MAX = 64 * 1024 * 1024

interface Version {
  readonly zxid: Zxid
  readonly data: Uint8Array | null
}
/** A change whose former value is wanted. `previous` is set if it is found. */
export interface Wanted {
  readonly path: string
  readonly replaces: Zxid
  readonly change: { previous: Uint8Array | null | undefined }
}

export interface LogSource {
  readonly storage: Pick<Storage, 'readHistory'>
  readonly log: () => HistorySummary
}

export class LoggedValues {
  readonly #source: LogSource
  readonly #covers: (path: string) => boolean
  /** All entries after this one have been scanned or replayed. */
  #passed: Zxid
  readonly #versions = new Map<string, Version>()
  #bytes = 0
  #lookUps = 0

  /** @param since where the replay begins. */
  constructor(source: LogSource, covers: (path: string) => boolean, since: Zxid) {
    this.#source = source
    this.#covers = covers
    this.#passed = since
  }

  written(path: string, zxid: Zxid, data: Uint8Array | null): void {
    this.#bytes += (data?.length ?? 0) + 100
    if (this.#bytes > CACHE_BYTES_MAX) {
      this.#versions.clear()
      this.#bytes = 0
    }
    this.#versions.set(path, { zxid, data })
  }

  /** Undefined if this version is not cached. */
  version(path: string, zxid: Zxid): Version | undefined {
    const version = this.#versions.get(path)
    return version !== undefined && sameZxid(version.zxid, zxid) ? version : undefined
  }

  /** Looks up values that are not cached. */
  async find(wanted: readonly Wanted[]): Promise<void> {
    const { base } = this.#source.log()
    const kept = wanted.filter(({ replaces }) => isAfter(replaces, base))
    this.#lookUps += kept.length
    if (this.#lookUps <= LOOK_UPS_MAX) for (const each of kept) await this.#lookUp(each)
    else await this.#scan(kept)
  }

  async #lookUp({ path, replaces, change }: Wanted): Promise<void> {
    const before = entryBefore(this.#source.log(), replaces)
    if (before === undefined) return
    for await (const [entry] of this.#source.storage.readHistory(before)) {
      if (entry === undefined || !sameZxid(entry.zxid, replaces)) return
      const last = loggedChanges(entry.txn)?.findLast(each => each.path === path)
      if (last?.data !== undefined) change.previous = last.data
      return
    }
  }

  /** Scans from the oldest wanted version up to `#passed`, and caches the last version of each znode. */
  async #scan(wanted: readonly Wanted[]): Promise<void> {
    const end = this.#passed
    const older = wanted.filter(({ replaces }) => isAtMost(replaces, end))
    if (older.length === 0) return
    const log = this.#source.log()
    this.#passed = entryBefore(log, older.map(({ replaces }) => replaces).reduce(earlier)) ?? log.base
    const asked = new Map(older.map(each => [each.path, each]))
    for await (const batch of this.#source.storage.readHistory(this.#passed)) {
      for (const { zxid, txn } of batch) {
        if (isAfter(zxid, end)) break
        for (const { path, data } of loggedChanges(txn) ?? []) {
          if (data === undefined || !this.#covers(path)) continue
          const each = asked.get(path)
          if (each !== undefined && sameZxid(each.replaces, zxid)) each.change.previous = data
          if (isAtMost(this.#versions.get(path)?.zxid ?? zxid, zxid)) this.written(path, zxid, data)
        }
      }
      if (isAtMost(end, batch.at(-1)!.zxid)) break
    }
  }
}

/** Undefined if the log does not have this entry. */
export function entryBefore({ base, ranges }: HistorySummary, { epoch, counter }: Zxid): Zxid | undefined {
  const at = ranges.findIndex(each => each.epoch === epoch)
  const range = ranges[at]
  if (range === undefined || counter < range.first || counter > range.last) return undefined
  if (counter > range.first) return zxid(epoch, counter - 1)
  const former = ranges[at - 1]
  return former === undefined ? base : zxid(former.epoch, former.last)
}
