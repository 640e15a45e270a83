/** Reads the parts of uploads, and finds out whether they exist. A leader may replace an upload at any time. */
import { createHash } from 'node:crypto'
import { hasCode, ZooKeeperError } from '../model/errors.ts'
import { formatZxid } from '../model/zxid.ts'
import { type Index, isListed, partName, type Upload } from './backup-index.ts'
import { fromParts } from './backup-parts.ts'
import type { DecryptedObject, EncryptedStore } from './encrypted-store.ts'
import type { HedgedStore } from './hedged-store.ts'

const REQUESTS_AT_ONCE = 8
/** No upload has more parts. */
const PARTS_MAX = 65_536

type ReadIndex = (signal: AbortSignal) => Promise<Index | undefined>

/** STORE_FAILED. The upload has left the index, so its missing part is no damage. */
export class ReplacedError extends ZooKeeperError {
  constructor() {
    super('STORE_FAILED', 'later backups have replaced this one while it was read. Try again')
  }
}

export class PartReader {
  readonly #store: EncryptedStore
  readonly #hedged: HedgedStore
  readonly #readIndex: ReadIndex
  readonly #partBytes: number

  constructor(store: EncryptedStore, hedged: HedgedStore, readIndex: ReadIndex, partBytes: number) {
    this.#store = store
    this.#hedged = hedged
    this.#readIndex = readIndex
    this.#partBytes = partBytes
  }

  /**
   * The bytes before their compression. Throws STORE_DAMAGED or a `ReplacedError`.
   * @param fetched parts by their names, which need no request
   */
  async *download(
    upload: Upload,
    signal: AbortSignal,
    fetched?: ReadonlyMap<string, Uint8Array>,
  ): AsyncGenerator<Uint8Array> {
    try {
      yield* fromParts(this.#verifiedParts(upload, signal, fetched))
    } catch (error) {
      // Only zlib throws another kind of error.
      throw error instanceof ZooKeeperError ? error : damaged(upload, 'its parts do not belong together')
    }
  }

  async read(upload: Upload, number: number, signal: AbortSignal): Promise<DecryptedObject> {
    const name = partName(upload.id, number)
    const part = await this.#hedged.read(name, upload.bytes / upload.parts, signal)
    if (part !== undefined) return part
    const index = await this.#readIndex(signal)
    throw index && isListed(index, upload.id) ? damaged(upload, `"${name}" is missing`) : new ReplacedError()
  }

  /** Adds the parts that `fetched` lacks, but no damaged one. Resolves with the replaced uploads. */
  async fetch(uploads: readonly Upload[], fetched: Map<string, Uint8Array>, signal: AbortSignal): Promise<Set<Upload>> {
    const replaced = new Set<Upload>()
    // A leader replaces its last changes soonest.
    await forEachPart(uploads.toReversed(), async (upload, number, name) => {
      if (fetched.has(name) || replaced.has(upload)) return
      try {
        fetched.set(name, (await this.read(upload, number, signal)).data)
      } catch (error) {
        if (error instanceof ReplacedError) replaced.add(upload)
        else if (!hasCode(error, 'STORE_DAMAGED')) throw error
      }
    })
    return replaced
  }

  /** An upload that lacks a part. It may have been replaced. */
  async findMissing(
    uploads: readonly Upload[],
    signal: AbortSignal,
  ): Promise<{ upload: Upload; error: Error } | undefined> {
    let missing: { upload: Upload; error: Error } | undefined
    await forEachPart(uploads, async (upload, _, name) => {
      if (missing === undefined && !(await this.#exists(name, signal)))
        missing ??= { upload, error: damaged(upload, `"${name}" is missing`) }
    })
    return missing
  }

  async firstMissing(id: number, from: number, signal: AbortSignal): Promise<number> {
    let number = from
    while (number < PARTS_MAX && (await this.#exists(partName(id, number), signal))) number += 1
    return number
  }

  /** `hasObject` may lag, so only a read shows that a part is missing. */
  async #exists(name: string, signal: AbortSignal): Promise<boolean> {
    return (
      (await this.#store.hasObject?.(name, signal).catch(() => false)) ||
      this.#hedged.has(name, this.#partBytes, signal)
    )
  }

  async *#verifiedParts(
    upload: Upload,
    signal: AbortSignal,
    fetched: ReadonlyMap<string, Uint8Array> | undefined,
  ): AsyncGenerator<Uint8Array> {
    const hash = createHash('sha256')
    for (let number = 0; number < upload.parts; number++) {
      const data = fetched?.get(partName(upload.id, number)) ?? (await this.read(upload, number, signal)).data
      hash.update(data)
      if (number === upload.parts - 1 && hash.digest('hex') !== upload.sha256)
        throw damaged(upload, 'its parts do not belong together')
      yield data
    }
  }
}

async function forEachPart(
  uploads: readonly Upload[],
  work: (upload: Upload, number: number, name: string) => Promise<void>,
): Promise<void> {
  function* parts(): Generator<Parameters<typeof work>> {
    for (const upload of uploads)
      for (let number = 0; number < upload.parts; number++) yield [upload, number, partName(upload.id, number)]
  }
  // A failure closes the shared generator, which ends the other loops too.
  const shared = parts()
  const loop = async (): Promise<void> => {
    for (const part of shared) await work(...part)
  }
  await Promise.all(Array.from({ length: REQUESTS_AT_ONCE }, loop))
}

function damaged({ zxid }: Upload, why: string): ZooKeeperError {
  return new ZooKeeperError('STORE_DAMAGED', `the backup of ${formatZxid(zxid)} in the store is damaged: ${why}`)
}
