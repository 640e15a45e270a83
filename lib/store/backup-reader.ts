/** Lists, downloads and checks the backups in a store. It writes nothing. */
import { hasCode, ZooKeeperError } from '../model/errors.ts'
import { isAfter, sameZxid, type Zxid } from '../model/zxid.ts'
import {
  BACKUP_KINDS,
  type BackupOrigin,
  bytesOf,
  type Entry,
  hasChanges,
  type Index,
  type Layer,
  lastZxidOf,
  layersOf,
  newestFirst,
  olderIn,
  partName,
  partsIn,
  type Upload,
  uploadsIn,
  uploadsOf,
} from './backup-index.ts'
import type { BackupObjects } from './backup-objects.ts'
import { type Chunks, fromParts } from './backup-parts.ts'
import { frameBytes } from './journal/frames.ts'
import { damagedJournal, type JournalTail, layerOfFrame, type StoredJournal } from './journal/stored-journal.ts'
import { ReplacedError } from './part-reader.ts'

const FETCH_ATTEMPTS = 16

/** A base or changes. The frames of a journal come as one list, since they are intact or damaged together. */
export type LayerBytes = AsyncIterable<Uint8Array> | readonly AsyncIterable<Uint8Array>[]

/** Its zxid and time are those of its last changes. `bytes` counts the base and all changes. */
export interface StoredBackup extends BackupOrigin, Layer {}

export interface LayeredBackup extends StoredBackup {
  /** The base, and the changes that are not in the index. New changes can follow any of them. */
  readonly uploads: readonly Layer[]
  /** The number of objects that hold them. */
  readonly parts: number
  /** It has layers beside its base. */
  readonly hasChanges: boolean
}

/** Its zxid, time and bytes count the frames of the journal too. */
export interface LatestBackup extends LayeredBackup {
  /** `after` is the zxid of the layer that the frames follow. */
  readonly journal?: JournalTail & { readonly after: Zxid }
}

/** `before` takes the newest backup or copy up to that time, in ms since 1970. */
export type BackupChoice = 'latest' | 'former' | { readonly before: number }

/** Each method rejects as `EncryptedStore` does. */
export class BackupReader {
  readonly journal: StoredJournal
  readonly #objects: BackupObjects

  constructor(objects: BackupObjects, journal: StoredJournal) {
    this.#objects = objects
    this.journal = journal
  }

  /** What a restore would find. Undefined only if the store has no backup. It reads no part but the journal. */
  async latest(signal: AbortSignal): Promise<LatestBackup | undefined> {
    const { index, tail } = await this.journal.read(signal)
    return index?.latest && withTail(index.latest, tail)
  }

  /** As `latest`, without the journal. */
  async uploaded(signal: AbortSignal): Promise<LayeredBackup | undefined> {
    return latestIn((await this.#objects.read(signal))?.index)
  }

  async list(signal: AbortSignal): Promise<(LatestBackup & { readonly kind: (typeof BACKUP_KINDS)[number] })[]> {
    const { index, tail } = await this.journal.read(signal)
    return BACKUP_KINDS.flatMap(kind =>
      [index?.[kind] ?? []].flat().map(entry => ({ kind, ...withTail(entry, kind === 'latest' ? tail : undefined) })),
    )
  }

  /** The bytes of the inline changes in the last index, if they lie between these zxids. It makes no request. */
  inlineChanges(after: Zxid, until: Zxid): Chunks | undefined {
    const latest = this.#objects.last?.latest
    if (latest?.inline === undefined || !sameZxid(latest.inline.zxid, until)) return undefined
    return sameZxid(uploadsOf(latest).at(-1)!.zxid, after) ? bytesOfInline(latest.inline) : undefined
  }

  /**
   * The bytes of the base, and then those of each layer of changes. Each iteration reads them from the store, and may
   * throw STORE_DAMAGED. Rejects with NO_NODE if there is no such backup.
   */
  async download(which: BackupChoice, signal: AbortSignal): Promise<LayerBytes[]> {
    const [entry, journal] = await this.#choose(which, signal)
    return [...this.#layersOf(entry, signal), ...journal]
  }

  /** As `download`, for each backup but the latest, newest first. */
  async downloadOlder(signal: AbortSignal): Promise<AsyncIterable<Uint8Array>[][]> {
    const older = newestFirst({ ...(await this.#objects.read(signal))?.index, latest: undefined })
    return older.map(entry => this.#layersOf(entry, signal))
  }

  /**
   * As `download`, beside a leader that replaces uploads. It first reads all parts into memory, and follows the index
   * until it has a backup that is at least as new as that at its start.
   */
  async fetch(which: BackupChoice, signal: AbortSignal): Promise<LayerBytes[]> {
    const fetched = new Map<string, Uint8Array>()
    let wanted: Zxid | undefined
    for (let attempt = 0; attempt < FETCH_ATTEMPTS; attempt++) {
      const [entry, journal, zxid] = await this.#choose(which, signal)
      const uploads = uploadsOf(entry)
      wanted ??= zxid
      const names = new Set(
        uploads.flatMap(({ id, parts }) => Array.from({ length: parts }, (_, at) => partName(id, at))),
      )
      for (const name of fetched.keys()) if (!names.has(name)) fetched.delete(name)
      const replaced = await this.#objects.reader.fetch(uploads, fetched, signal)
      const layers = this.#layersOf(entry, signal, fetched)
      if (replaced.size === 0) return [...layers, ...journal]
      const whole = uploads.findIndex(each => replaced.has(each))
      if (whole > 0 && !isAfter(wanted, uploads[whole - 1]!.zxid)) return layers.slice(0, whole)
    }
    throw new ReplacedError()
  }

  /** Reads each part of these backups. Rejects with STORE_DAMAGED or STORE_SECRET_WRONG. */
  async verify(signal: AbortSignal, which: 'all' | 'latest' = 'all'): Promise<void> {
    const chosenIn = (index: Index | undefined) => (index && which === 'all' ? uploadsIn(index) : latestUploads(index))
    const read = await this.#objects.read(signal)
    for (const upload of chosenIn(read?.index)) {
      try {
        for await (const _ of this.#objects.reader.download(upload, signal));
      } catch (error) {
        // A leader may have replaced it meanwhile.
        if (chosenIn(this.#objects.last ?? read!.index).some(({ id }) => id === upload.id)) throw error
      }
    }
  }

  /** The backup, the layers that the journal adds to it, and its zxid with those. */
  async #choose(which: BackupChoice, signal: AbortSignal): Promise<[Entry, LayerBytes[], Zxid]> {
    const { index, tail } = await (which === 'former' ? this.#withoutJournal(signal) : this.journal.read(signal))
    const entry = choose(index, which)
    if (tail === undefined || entry !== index!.latest) return [entry, [], lastZxidOf(entry)]
    const late = typeof which === 'string' ? -1 : tail.frames.findIndex(({ time }) => time > which.before)
    const frames = late < 0 ? tail.frames : tail.frames.slice(0, late)
    const damaged = { [Symbol.asyncIterator]: () => ({ next: () => Promise.reject(damagedJournal()) }) }
    const layers = [
      ...(frames.length > 0 ? [frames.map(layerOfFrame)] : []),
      ...(tail.isDamaged && late < 0 ? [damaged] : []),
    ]
    return [entry, layers, frames.at(-1)?.zxid ?? lastZxidOf(entry)]
  }

  async #withoutJournal(signal: AbortSignal): ReturnType<StoredJournal['read']> {
    return { index: (await this.#objects.read(signal))?.index }
  }

  #layersOf(entry: Entry, signal: AbortSignal, fetched?: ReadonlyMap<string, Uint8Array>): AsyncIterable<Uint8Array>[] {
    const readers = uploadsOf(entry).map(upload => () => this.#objects.reader.download(upload, signal, fetched))
    const { inline } = entry
    if (inline !== undefined) readers.push(() => bytesOfInline(inline))
    return readers.map(read => ({ [Symbol.asyncIterator]: read }))
  }
}

function bytesOfInline({ data }: NonNullable<Entry['inline']>): AsyncGenerator<Buffer> {
  return fromParts([Buffer.from(data, 'base64')])
}

/** Whether a part is damaged, missing, or encrypted with a secret that this peer lacks. */
export function isUnreadable(error: unknown): boolean {
  return hasCode(error, 'STORE_DAMAGED') || hasCode(error, 'STORE_SECRET_WRONG')
}

function summaryOf(entry: Entry): LayeredBackup {
  const layers = layersOf(entry)
  const { zxid, time } = layers.at(-1)!
  const uploads = uploadsOf(entry).map(({ zxid, time, bytes }) => ({ zxid, time, bytes }))
  return {
    zxid,
    bootstrapId: entry.bootstrapId,
    time,
    bytes: bytesOf(layers),
    uploads,
    parts: partsIn(uploadsOf(entry)),
    hasChanges: hasChanges(entry),
  }
}

function withTail(entry: Entry, tail: JournalTail | undefined): LatestBackup {
  const summary = summaryOf(entry)
  if (tail === undefined) return summary
  const bytes = tail.frames.reduce((sum, frame) => sum + frameBytes(frame), summary.bytes)
  const { time } = tail.frames.at(-1) ?? summary
  return { ...summary, zxid: tail.zxid, time, bytes, hasChanges: true, journal: { ...tail, after: summary.zxid } }
}

export function latestIn(index: Index | undefined): LayeredBackup | undefined {
  return index?.latest && summaryOf(index.latest)
}

export function latestUploads(index: Index | undefined): Upload[] {
  return index?.latest ? uploadsOf(index.latest) : []
}

function choose(index: Index | undefined, which: BackupChoice): Entry {
  const missing = (what: string): never => {
    throw new ZooKeeperError('NO_NODE', `the store has no ${what}`)
  }
  if (typeof which === 'string') return index?.[which] ?? missing(`${which} backup`)
  const timeOf = (entry: Entry) => summaryOf(entry).time
  const all = index?.latest ? [index.latest, ...olderIn(index)] : []
  const [newest] = all.filter(each => timeOf(each) <= which.before).sort((one, other) => timeOf(other) - timeOf(one))
  if (newest !== undefined) return newest
  const oldest = all.length > 0 ? `. The oldest is from ${new Date(Math.min(...all.map(timeOf))).toISOString()}` : ''
  return missing(`backup from before ${new Date(which.before).toISOString()}${oldest}`)
}
