/**
 * The backups that clients are reading from this peer. Each is a new checkpoint, frozen while it is read.
 * - The peer prepares one record ahead of its client, each in its own event-loop turn.
 * - A read waits only briefly, because the client's heartbeats queue behind it.
 * - A checkpoint is released when its client has finished, has left, or has been idle for too long.
 */

import { sessionChecksum } from '../../core/session/session-table.ts'
import type { Access } from '../../core/tree/access.ts'
import { SnapshotChunkReader, SnapshotChunkWriter } from '../../model/codec/snapshot-chunk.ts'
import { decodeSession, decodeZnode, SharedParts } from '../../model/codec/tree-codec.ts'
import { type Acl, type Identities, Permission } from '../../model/tree/acl.ts'
import { subtractFromDigest } from '../../model/tree/digest.ts'
import type { Clock } from '../../platform/clock.ts'
import type { Logger } from '../../platform/logger.ts'
import type { SnapshotReader } from '../../storage/storage.ts'
import { type BackupFailure, type BackupRecord, encodeBackupRecord } from './backup-records.ts'

export interface BackupCaller {
  readonly identities: Identities
  /** Undefined inside the process. */
  readonly address: string | undefined
}

interface BackupDependencies {
  readonly ensemble: string
  readonly clock: Clock
  readonly logger: Logger
  readonly access: Access
  /** Whether the client has every permission on the root. */
  permits(caller: BackupCaller): boolean
  /** Takes a checkpoint of the current state or a later one. */
  checkpoint(): Promise<SnapshotReader>
}

interface Transfer {
  readonly isRemote: boolean
  readonly records: AsyncGenerator<BackupRecord, void>
  /** The number of `next`. */
  index: number
  next: Promise<BackupRecord>
  cancelIdle?: () => void
}

/** The application and the client port each have this limit, so remote clients cannot block a local backup. */
const TRANSFERS_MAX = 2
const WAIT_MS_MAX = 50
const IDLE_MS_MAX = 300_000
const INTERRUPTED = failure(
  'CONNECTION_LOSS',
  `the backup has lost its peer, or was not read for ${IDLE_MS_MAX} ms. Take it again`,
)

export class BackupService {
  readonly #dependencies: BackupDependencies
  readonly #transfers = new Map<object, Transfer>()

  constructor(dependencies: BackupDependencies) {
    this.#dependencies = dependencies
  }

  /** The record with this number, or no bytes if it is not ready yet. Number 0 begins a backup. Never rejects. */
  async read(client: object, index: number, caller: BackupCaller): Promise<Uint8Array> {
    const refusal = index === 0 && !this.#transfers.has(client) ? this.#begin(client, caller) : undefined
    const record = refusal ?? (await this.#take(client, index))
    if (record?.kind === 'end' || record?.kind === 'failure') this.end(client)
    return record === undefined ? new Uint8Array(0) : encodeBackupRecord(record)
  }

  /** Idempotent. */
  end(client: object): void {
    const transfer = this.#transfers.get(client)
    this.#transfers.delete(client)
    transfer?.cancelIdle?.()
    transfer?.records
      .return()
      .catch(error => this.#dependencies.logger.warn('a backup cannot release its data', { error }))
  }

  #begin(client: object, caller: BackupCaller): BackupFailure | undefined {
    if (!this.#dependencies.permits(caller)) return failure('NO_AUTH', 'a backup needs every permission on /')
    const isRemote = caller.address !== undefined
    if ([...this.#transfers.values()].filter(other => other.isRemote === isRemote).length >= TRANSFERS_MAX)
      return failure('OVERLOADED', `${TRANSFERS_MAX} backups of this peer are in progress. Try again later`)
    const records = this.#records(caller)
    this.#transfers.set(client, { isRemote, records, index: 0, next: this.#make(records) })
    return undefined
  }

  async #take(client: object, index: number): Promise<BackupRecord | undefined> {
    const { clock } = this.#dependencies
    const transfer = this.#transfers.get(client)
    if (transfer?.index !== index) return INTERRUPTED
    transfer.cancelIdle?.()
    transfer.cancelIdle = clock.schedule(IDLE_MS_MAX, () => this.end(client))
    const record = await new Promise<BackupRecord | undefined>(resolve => {
      const cancel = clock.schedule(WAIT_MS_MAX, () => resolve(undefined))
      void transfer.next.then(resolve).then(cancel)
    })
    if (record === undefined) return undefined
    transfer.index += 1
    transfer.next = this.#make(transfer.records)
    return record
  }

  async #make(records: Transfer['records']): Promise<BackupRecord> {
    await new Promise<void>(resolve => this.#dependencies.clock.afterLoop(resolve))
    try {
      return (await records.next()).value ?? INTERRUPTED
    } catch (error) {
      return failure('STORAGE_FAILED', `the peer cannot read its data: ${(error as Error).message}`)
    }
  }

  async *#records({ identities }: BackupCaller): Transfer['records'] {
    const { ensemble, clock, access } = this.#dependencies
    const checkpoint = await this.#dependencies.checkpoint()
    try {
      yield { kind: 'head', ensemble, zxid: checkpoint.zxid, takenAt: Math.max(0, Math.floor(clock.wall())) }
      // Without ADMIN, getAcl hides the hashes of passwords.
      const isReadable = (acl: Acl): boolean =>
        access.permits(acl, identities, Permission.READ) &&
        access.masked(acl, identities).every((entry, index) => entry === acl[index])
      const readsAll = access.permits(NO_PERMISSION, identities, Permission.READ)
      yield* checkpointRecords(checkpoint, readsAll ? undefined : isReadable)
    } finally {
      await checkpoint.close()
    }
  }
}

function failure(code: BackupFailure['code'], why: string): BackupFailure {
  return { kind: 'failure', code, why }
}

/** Making and checking a record blocks the event loop, and each one costs a remote client a round trip. */
const RECORD_BYTES = 24 * 1024
const NO_PERMISSION: Acl = [{ scheme: 'world', id: 'anyone', perms: 0 }]

/**
 * All records after the head, one chunk at a time. The last one is an end or a failure.
 * - Sessions and their passwords never leave the peer.
 * - A backup contains only what its client could read znode by znode. It fails at the first unreadable znode.
 */
export async function* checkpointRecords(
  checkpoint: Pick<SnapshotReader, 'digest' | 'chunks'>,
  isReadable?: (acl: Acl) => boolean,
): AsyncGenerator<BackupRecord, void> {
  const shared = new SharedParts()
  const writer = new SnapshotChunkWriter(RECORD_BYTES)
  let { digest } = checkpoint
  for await (const stored of checkpoint.chunks) {
    for (const entry = new SnapshotChunkReader(stored); entry.next();) {
      const value = entry.value()
      if (entry.kind === 'session')
        digest = { ...digest, ...subtractFromDigest(digest, sessionChecksum(decodeSession(value))) }
      else if (isReadable?.(decodeZnode(value, shared).acl) ?? true) {
        const full = writer.addBytes('node', entry.keyBytes(), value)
        if (full !== undefined) yield { kind: 'znodes', chunk: full }
      } else {
        yield { kind: 'failure', code: 'NO_AUTH', why: `the client may not read the data or the ACL of ${entry.key()}` }
        return
      }
    }
    const chunk = writer.end()
    if (chunk !== undefined) yield { kind: 'znodes', chunk }
  }
  yield { kind: 'end', digest }
}
