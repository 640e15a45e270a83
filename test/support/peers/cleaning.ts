/** Watches the background work of every LevelStorage in this process, until `restore`. */
import { basename } from 'node:path'
import { Cleaner } from '../../../lib/storage/level/cleaner.ts'
import { Database } from '../../../lib/storage/level/leveldb/database.ts'

export function watchCleaning() {
  const { request } = Cleaner.prototype
  const { compact } = Database.prototype
  const runs: Promise<void>[] = []
  /** The name of the database, for each slice that was compacted. */
  const slices: string[] = []
  Cleaner.prototype.request = function (isLow) {
    request.call(this, isLow)
    runs.push(this.settled())
  }
  Database.prototype.compact = function (range) {
    slices.push(basename(this.location))
    return compact.call(this, range)
  }
  return {
    slices,
    /** Resolves when the work that was requested so far has ended. */
    cleaned: () => Promise.all(runs.splice(0)),
    restore(): void {
      Cleaner.prototype.request = request
      Database.prototype.compact = compact
    },
  }
}
