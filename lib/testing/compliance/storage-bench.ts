/** The harness of the storage checks: a medium from the fixture, which can be opened repeatedly. */
import assert from 'node:assert/strict'
import { ZERO, zxid } from '../../model/zxid.ts'
import type { LogRetention } from '../../storage/log-retention.ts'
import type { Recovered, SnapshotHeader, Storage } from '../../storage/storage.ts'
import type { Bench } from './check.ts'
import { changes, codeOf, proposals, sessionRecord, znode } from './storage-values.ts'

/** Holds the data of one peer, as a directory does. */
export interface StorageMedium {
  /** A new, unopened storage over the data of the earlier ones, which are closed. */
  storage(): Storage
  /** Deletes the data. */
  destroy?(): void | Promise<void>
}

/** How the suite gets the storages that it checks. */
export interface StorageFixture {
  /** A new, empty medium. With `retention`, its storages keep that much log before the checkpoint. */
  create(retention?: LogRetention): StorageMedium | Promise<StorageMedium>
  /** Whether `create` honours `retention`. If not, the checks of these limits are left out. @default false */
  readonly limitsHistory?: boolean
}

export class StorageBench implements Bench {
  readonly #fixture: StorageFixture
  #medium: StorageMedium | undefined
  #storage: Storage | undefined

  constructor(fixture: StorageFixture) {
    this.#fixture = fixture
  }

  /** The open storage. */
  get storage(): Storage {
    assert.ok(this.#storage)
    return this.#storage
  }

  /** Opens a storage over a new medium. */
  async begin(retention?: LogRetention): Promise<Recovered> {
    await this.end()
    this.#medium = await this.#fixture.create(retention)
    return this.#open()
  }

  async reopen(): Promise<Recovered> {
    await this.storage.close()
    return this.#open()
  }

  async end(): Promise<void> {
    const [storage, medium] = [this.#storage, this.#medium]
    this.#storage = undefined
    this.#medium = undefined
    await storage?.close()
    await medium?.destroy?.()
  }

  /** A checkpoint with `count` znodes and a session, at the last of five entries. */
  async fill(count: number): Promise<void> {
    await this.storage.append(proposals(ZERO, 1, 5))
    const nodes = Array.from({ length: count }, (_, n) => [`/n${n}`, znode(n, 300)] as const)
    await this.storage.checkpoint(changes(zxid(1, 5), nodes, [[sessionRecord(9).session, sessionRecord(9)]]))
  }

  async snapshot(): Promise<{ header: SnapshotHeader; chunks: readonly Uint8Array[] }> {
    const reader = await this.storage.readSnapshot()
    const chunks: Uint8Array[] = []
    for await (const chunk of reader.chunks) chunks.push(chunk)
    await reader.close()
    return { header: { zxid: reader.zxid, time: reader.time, digest: reader.digest }, chunks }
  }

  #open(): Promise<Recovered> {
    this.#storage = this.#medium!.storage()
    return this.#storage.open()
  }
}

/** The storage may refuse with any error. */
export async function refuses(what: string, work: Promise<unknown>): Promise<void> {
  assert.notEqual(await codeOf(work), 'resolved', `${what} is accepted`)
}

export async function rejects(work: Promise<unknown>, code: string): Promise<void> {
  assert.equal(await codeOf(work), code)
}
