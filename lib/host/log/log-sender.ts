/**
 * Streams the log or the last checkpoint to a learner: effects sendHistory and sendSnapshot.
 *
 * - Memory is bounded by the connection's buffer, because the stream waits for `drained`. It ends with its link.
 * - A voter's stream continues to the end of the durable log. An observer's stream never passes `upTo`.
 * - At the end the core gets the last zxid sent. It asks for the rest, or joins the learner to the broadcast.
 */

import type { Effect } from '../../core/effect.ts'
import type { Input } from '../../core/input.ts'
import { encodeHistory, SNAPSHOT_HISTORY_BYTES } from '../../model/codec/history-image.ts'
import { hasCode } from '../../model/errors.ts'
import type { LinkId } from '../../model/ids.ts'
import type { PeerMessage } from '../../model/messages/messages.ts'
import { isAfter, isAtMost, type Zxid } from '../../model/zxid.ts'
import type { Storage } from '../../storage/storage.ts'
import type { ZnodeHistoryService } from '../feeds/znode-history.ts'
import { DamagedCheckpoint } from './checkpoint-reads.ts'
import type { DirectoryWatch } from './directory-watch.ts'
import type { LogBudget } from './log-budget.ts'
import { storageFailed } from './storage-failure.ts'

type HistoryEffect = Extract<Effect, { readonly kind: 'sendHistory' }>
type SnapshotEffect = Extract<Effect, { readonly kind: 'sendSnapshot' }>

const PART_BYTES = 256 * 1024

interface LogSenderDependencies {
  readonly znodeHistory?: Pick<ZnodeHistoryService, 'image'> | undefined
  readonly storage: Pick<Storage, 'readHistory' | 'readSnapshot'>
  readonly directory?: Pick<DirectoryWatch, 'storageFailed'> | undefined
  /** False when the caller should wait for `drained`. */
  readonly send: (link: LinkId, message: PeerMessage) => boolean
  /** Resolves when the link has room again, or has closed. */
  readonly drained: (link: LinkId) => Promise<void>
  /** Resolves after the next group commit (the log may have grown), or when the log has stopped. */
  readonly logGrown: () => Promise<void>
  readonly disconnect: (link: LinkId, reason: string) => void
  readonly budget?: Pick<LogBudget, 'streaming'>
  readonly input: (input: Input) => void
}

export class LogSender {
  readonly #dependencies: LogSenderDependencies
  readonly #streaming = new Set<LinkId>()
  readonly #running = new Set<Promise<void>>()

  constructor(dependencies: LogSenderDependencies) {
    this.#dependencies = dependencies
  }

  sendHistory(effect: HistoryEffect): void {
    this.#start(effect.link, () => this.#history(effect))
  }

  sendSnapshot(effect: SnapshotEffect): void {
    this.#start(effect.link, () => this.#snapshot(effect.link))
  }

  /** Ends the stream to this link, if there is one, before its next message. */
  stop(link: LinkId): void {
    this.#streaming.delete(link)
  }

  /** Resolves when no stream reads from the store any more. */
  async close(): Promise<void> {
    this.#streaming.clear()
    await Promise.all(this.#running)
  }

  #start(link: LinkId, stream: () => Promise<Zxid | undefined>): void {
    this.#streaming.add(link)
    const run = this.#run(link, stream).finally(() => this.#running.delete(run))
    this.#running.add(run)
  }

  async #run(link: LinkId, stream: () => Promise<Zxid | undefined>): Promise<void> {
    const ended = this.#dependencies.budget?.streaming()
    try {
      const zxid = await stream()
      if (zxid !== undefined && this.#streaming.delete(link))
        this.#dependencies.input({ kind: 'syncStreamEnded', link, zxid })
    } catch (error) {
      const wanted = this.#streaming.delete(link)
      // The log was purged or truncated while a slow learner read it. The learner reconnects and syncs again.
      if (hasCode(error, 'HISTORY_PURGED') || hasCode(error, 'HISTORY_CONFLICT')) {
        if (wanted) this.#dependencies.disconnect(link, 'the log entries that it was reading are gone')
        return
      }
      if (error instanceof DamagedCheckpoint) {
        if (wanted) this.#dependencies.disconnect(link, 'the snapshot for it was damaged, and it gets another one')
        return
      }
      const { directory, input } = this.#dependencies
      const stop = () => input(storageFailed(error))
      // The core may go on without its directory, and then closes this link (D16).
      if (directory === undefined) stop()
      else await directory.storageFailed(error).catch(stop)
    } finally {
      ended?.()
    }
  }

  /** Resolves with the snapshot's zxid; undefined when the link has closed meanwhile. */
  async #snapshot(link: LinkId): Promise<Zxid | undefined> {
    const reader = await this.#dependencies.storage.readSnapshot()
    try {
      const { zxid, time, digest } = reader
      if (!(await this.#send(link, { kind: 'snapshotBegin', zxid, time, digest }))) return undefined
      for await (const bytes of reader.chunks) {
        if (!(await this.#send(link, { kind: 'snapshotChunk', bytes }))) return undefined
      }
      const { znodeHistory } = this.#dependencies
      const image = znodeHistory && (await znodeHistory.image(zxid, SNAPSHOT_HISTORY_BYTES))
      for (let rest = image && encodeHistory(image); rest?.length; rest = rest.subarray(PART_BYTES)) {
        if (!(await this.#send(link, { kind: 'snapshotHistory', bytes: rest.subarray(0, PART_BYTES) })))
          return undefined
      }
      return (await this.#send(link, { kind: 'snapshotEnd' })) ? zxid : undefined
    } finally {
      await reader.close()
    }
  }

  async #history({ link, after, upTo, as }: HistoryEffect): Promise<Zxid | undefined> {
    let reached = after
    for (;;) {
      // Requested before reading. Otherwise a group commit during the reading would be missed.
      const grown = this.#dependencies.logGrown()
      for await (const batch of this.#dependencies.storage.readHistory(reached)) {
        for (const proposal of batch) {
          if (as === 'inform' && isAfter(proposal.zxid, upTo)) return reached
          if (!(await this.#send(link, { kind: as, proposal }))) return undefined
          reached = proposal.zxid
        }
      }
      if (isAtMost(upTo, reached)) return reached
      // The log is not durable up to `upTo` yet. `grown` resolves when it has grown, or has failed.
      if (!this.#streaming.has(link)) return undefined
      await grown
      if (!this.#streaming.has(link)) return undefined
    }
  }

  /** False when the link has closed, which ends the stream. */
  async #send(link: LinkId, message: PeerMessage): Promise<boolean> {
    if (!this.#streaming.has(link)) return false
    if (!this.#dependencies.send(link, message)) await this.#dependencies.drained(link)
    return this.#streaming.has(link)
  }
}
