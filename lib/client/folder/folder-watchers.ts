/**
 * Reports changes in a set of folders at once. It only complements polling, because watchers miss changes:
 * - A watch belongs to the inode of a folder.
 * - Some file systems report nothing, such as NFS and folders shared with a virtual machine.
 * - The system limits the number of watches.
 */
import { type FSWatcher, watch } from 'node:fs'
import { join } from 'node:path'

export class FolderWatchers {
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
