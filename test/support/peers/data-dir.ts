/** A data directory that tests open, damage and copy. */
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { Level } from 'level'
import type { PeerId } from '../../../lib/index.ts'
import type { Recovered } from '../../../lib/storage/index.ts'
import { LevelStorage, type LevelStorageOptions } from '../../../lib/storage/level/level-storage.ts'
import { codeOf } from '../../../lib/testing/compliance/storage-values.ts'
import { removeFolder, testFolder } from '../temporary-folders.ts'

type Raw = Level<Buffer, Buffer>

export class DataDir {
  readonly location: string
  readonly #open: LevelStorage[] = []

  constructor(location: string) {
    this.location = location
  }

  static async make(): Promise<DataDir> {
    return new DataDir(path.join(testFolder(), 'data'))
  }

  file(...names: string[]): string {
    return path.join(this.location, ...names)
  }

  store(options: Partial<LevelStorageOptions> = {}): LevelStorage {
    const store = new LevelStorage({ dataDir: this.location, ensemble: 'test', peer: 1 as PeerId, ...options })
    this.#open.push(store)
    return store
  }

  /** Opens the store, runs `work` and closes the store. */
  async with<T>(work: (store: LevelStorage, recovered: Recovered) => Promise<T>): Promise<T> {
    const store = this.store()
    try {
      return await work(store, await store.open())
    } finally {
      await store.close()
    }
  }

  recovered(): Promise<Recovered> {
    return this.with(async (_, recovered) => recovered)
  }

  /** The error with which opening fails. The code is `resolved` if there is none. */
  async failure(): Promise<{ readonly code: string; readonly message: string }> {
    const store = this.store()
    const opening = store.open()
    const code = await codeOf(opening)
    const message = await opening.then(
      () => '',
      error => (error as Error).message,
    )
    await store.close()
    return { code, message }
  }

  /** Opens LevelDB directly, while no store has it open. */
  async raw<T>(name: 'log' | 'tree', work: (database: Raw) => Promise<T>): Promise<T> {
    const database = new Level<Buffer, Buffer>(this.file(name), { keyEncoding: 'buffer', valueEncoding: 'buffer' })
    await database.open()
    try {
      return await work(database)
    } finally {
      await database.close()
    }
  }

  /**
   * The directory as a killed process would leave it now. LevelDB's own thread writes and removes files at any time.
   * The directory is therefore read until two readings are equal, which means that nothing changed between them.
   */
  async copy(): Promise<DataDir> {
    const copy = await DataDir.make()
    let before: Files | undefined
    let files = await readFiles(this.location)
    while (before === undefined || !sameFiles(before, files)) {
      before = files
      files = await readFiles(this.location)
    }
    await mkdir(copy.location)
    for (const [name, bytes] of files) {
      // The file says that this process has the original open. With it, the copy could not be opened at the same time.
      if (name === 'owner') continue
      await mkdir(path.dirname(copy.file(name)), { recursive: true })
      await writeFile(copy.file(name), bytes)
    }
    return copy
  }

  async destroy(): Promise<void> {
    for (const store of this.#open) await store.close().catch(() => {})
    removeFolder(path.dirname(this.location))
  }
}

type Files = ReadonlyMap<string, Buffer>

/** The files by name. Files that disappear during the reading are left out. */
async function readFiles(location: string): Promise<Files> {
  const files = new Map<string, Buffer>()
  for (const entry of await readdir(location, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue
    const place = path.join(entry.parentPath, entry.name)
    const bytes = await readFile(place).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error
    })
    if (bytes !== undefined) files.set(path.relative(location, place), bytes)
  }
  return files
}

function sameFiles(a: Files, b: Files): boolean {
  return a.size === b.size && [...a].every(([name, bytes]) => b.get(name)?.equals(bytes) === true)
}

/** A method that a test wraps. The wrapper passes on all arguments. */
// biome-ignore lint/suspicious/noExplicitAny: the results differ, and the test knows which it has
export type Pass = (...args: unknown[]) => any

export function flipped(bytes: Uint8Array, at: number, bit = 1): Buffer {
  const copy = Buffer.from(bytes)
  copy[at] = copy[at]! ^ bit
  return copy
}

/** While `work` runs, LevelDB's iterators give what `damage` makes of each value. LevelDB would not report that. */
export async function damagingReads<T>(
  damage: (value: Buffer, key?: Buffer) => Buffer,
  work: () => Promise<T>,
): Promise<T> {
  const { iterator } = Level.prototype
  Level.prototype.iterator = function (this: unknown, options?: { values?: boolean }) {
    const found = (iterator as Pass).call(this, options)
    // `keys()` also comes here, and gets no values. The cleaner calls it in the background, at any time.
    if (options?.values === false) return found
    const damaged = ([key, value]: [Buffer, Buffer]) => [key, damage(value, key)]
    const [next, nextv] = [found.next.bind(found), found.nextv.bind(found)]
    found.nextv = async (size: number) => (await nextv(size)).map(damaged)
    found.next = async () => {
      const entry = await next()
      return entry && damaged(entry)
    }
    return found
  } as never
  try {
    return await work()
  } finally {
    Level.prototype.iterator = iterator
  }
}

export interface WriteHooks {
  before?(operations: readonly { readonly key: Buffer; readonly value?: Buffer }[]): Promise<unknown> | undefined
  after?(): Promise<unknown>
}

/** Calls the hooks for every put and batch of every LevelDB database while `work` runs. */
export async function watchingWrites<T>({ before, after }: WriteHooks, work: () => Promise<T>): Promise<T> {
  const { put, batch } = Level.prototype
  Level.prototype.put = async function (this: unknown, key: Buffer, value: Buffer, ...rest: unknown[]) {
    await before?.([{ key, value }])
    await (put as Pass).call(this, key, value, ...rest)
    await after?.()
  } as never
  Level.prototype.batch = function (this: unknown) {
    const chained = (batch as Pass).call(this)
    const operations: { key: Buffer; value?: Buffer }[] = []
    const { put, del, write } = chained
    chained.put = (key: Buffer, value: Buffer) => {
      operations.push({ key, value })
      return put.call(chained, key, value)
    }
    chained.del = (key: Buffer) => {
      operations.push({ key })
      return del.call(chained, key)
    }
    chained.write = async (...options: unknown[]) => {
      await before?.(operations)
      await write.apply(chained, options)
      await after?.()
    }
    return chained
  } as never
  try {
    return await work()
  } finally {
    Level.prototype.put = put
    Level.prototype.batch = batch
  }
}
