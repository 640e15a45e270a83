/** The reads that the tree's views share. They skip a znode that is deleted or unreadable. */
import { isUtf8 } from 'node:buffer'
import { type InspectOptions, inspect } from 'node:util'
import type { Client } from '../../../client/client.ts'
import { except } from '../../../client/session/reply-error.ts'
import type { Stat } from '../../../client/values/stat.ts'
import { decodeCborValue } from '../../../model/codec/cbor.ts'
import { hasCode } from '../../../model/errors.ts'
import { formatId, sessionIdFromBigint } from '../../../model/ids.ts'
import { parseAs } from '../../../model/members/member-list.ts'
import type { Rows } from '../../../model/messages/inspection.ts'
import { PEER_PATHS } from '../../../model/messages/peer-paths.ts'
import { joinPath } from '../../../model/tree/path.ts'
import { BUS_CHILDREN, type RecipeKind } from '../../../model/tree/recipe-marks.ts'
import type { Clock } from '../../../platform/clock.ts'
import { isRecord } from '../../../platform/option-checks.ts'
import type { Paged, StatView } from '../page/answers.ts'
import type { Source } from '../source.ts'

export interface TreeReads {
  readonly zk: Client
  readonly names: ChildNames
  readonly previews: ChildPreviews
  /** The wall clock, in ms. */
  readonly now: number
  readonly list: Source['list']
  find(kind: RecipeKind, filter: string): Promise<Rows<string>>
}

export function ifReadable<T>(read: Promise<T>): Promise<T | undefined> {
  return except(['NO_NODE', 'NO_AUTH'], read)
}

export async function isBus(zk: Client, path: string): Promise<boolean> {
  // A client that may only read the bus gets NO_AUTH for its key.
  const isMissing = async (name: string) => (await zk.exists(joinPath(path, name))) === undefined
  return !(await Promise.all(BUS_CHILDREN.map(name => ifReadable(isMissing(name))))).includes(true)
}

/** The sorted names of a znode's children. Empty if it is missing or unreadable. */
export async function namesAt({ zk, names }: TreeReads, path: string): Promise<readonly string[]> {
  const stat = await ifReadable(zk.exists(path))
  return (stat && (await ifReadable(names.of(zk, path, stat)))) ?? []
}

/** The page at `wanted`, or the last one if the list has become shorter. */
export function pageIn(names: readonly string[], wanted: number, pageSize: number): Paged<string> {
  const offset = Math.max(0, Math.min(wanted, Math.floor((names.length - 1) / pageSize) * pageSize))
  return { rows: names.slice(offset, offset + pageSize), offset, pageSize, total: names.length }
}

const TEXT_LENGTH_MAX = 300
const CBOR_BYTES_MAX = 64 * 1024
const ONE_LINE = { depth: 4, maxArrayLength: 20, maxStringLength: 100, compact: true, breakLength: Infinity }

/** A field that any client may have written, as a short text. Empty if it is no string. */
export function shortened(text: unknown, lengthMax = TEXT_LENGTH_MAX): string {
  if (typeof text !== 'string') return ''
  return text.length > lengthMax ? `${text.slice(0, lengthMax)}…` : text
}

/** For a search that ignores letter case, and how a keyboard composes accents. */
export function folded(text: string): string {
  return text.normalize().toLowerCase()
}

/** The start of a value, as text. CBOR is decoded, unless it is readable text too, as a short word can be by chance. */
export function previewOf(bytes: Uint8Array = new Uint8Array()): string {
  // A character takes at most four bytes.
  const text = new TextDecoder().decode(bytes.subarray(0, 4 * TEXT_LENGTH_MAX + 4))
  const isReadable = isUtf8(bytes) && text.trim() !== '' && !/[^\P{Cc}\t\n\r]/u.test(text)
  return shortened(isReadable ? text : (cborText(bytes, ONE_LINE) ?? text))
}

/** Undefined unless the bytes are CBOR of at most 64 KiB. */
export function cborText(bytes: Uint8Array, options: InspectOptions): string | undefined {
  if (bytes.length > CBOR_BYTES_MAX) return undefined
  try {
    return inspect(decodeCborValue(bytes), options)
  } catch (error) {
    if (hasCode(error, 'CODEC_ERROR')) return undefined
    throw error
  }
}

/** The fields of a JSON object. There are none in other data. */
export function jsonOf(bytes: Uint8Array | undefined): Readonly<Record<string, unknown>> {
  return parseAs(isRecord, new TextDecoder().decode(bytes)) ?? {}
}

export function statView({ czxid, mzxid, ephemeralOwner, ...stat }: Stat): StatView {
  const { ctime, mtime, version, dataLength, numChildren } = stat
  const owner = ephemeralOwner === 0n ? undefined : sessionIdFromBigint(ephemeralOwner)
  return { czxid: formatId(czxid), mzxid: formatId(mzxid), ctime, mtime, version, dataLength, numChildren, owner }
}

const CACHED_FROM = 2000
const LISTS_MAX = 8
const RELIST_MS = 5000

interface Cached {
  readonly stat: Stat
  readonly at: number
  readonly names: Promise<readonly string[]>
}

/**
 * The sorted names of a znode's children. Listing 100,000 of them is expensive for the peer, so long lists are cached.
 *
 * - A cached list is used until the znode's `pzxid` changes, and for at least RELIST_MS.
 * - The caller has just read the znode's stat, which needs the same permission as the list.
 */
export class ChildNames {
  readonly #clock: Pick<Clock, 'now'>
  /** The oldest first. */
  readonly #lists = new Map<string, Cached>()

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock
  }

  async of(zk: Client, path: string, stat: Stat): Promise<readonly string[]> {
    if (stat.numChildren < CACHED_FROM) return (await zk.getChildren(path)).sort()
    const at = this.#clock.now()
    const cached = this.#lists.get(path)
    const isSameZnode = cached?.stat.czxid === stat.czxid && cached.stat.aversion === stat.aversion
    if (isSameZnode && (cached.stat.pzxid === stat.pzxid || at < cached.at + RELIST_MS)) return cached.names
    const names = zk.getChildren(path).then(found => found.sort())
    this.#lists.delete(path)
    this.#lists.set(path, { stat, at, names })
    if (this.#lists.size > LISTS_MAX) this.#lists.delete(this.#lists.keys().next().value!)
    names.catch(() => this.#lists.delete(path))
    return names
  }
}

const LARGE_BYTES = 16 * 1024
const LARGE_BYTES_PER_ANSWER = 2 * 1024 * 1024
const PREVIEWS_MAX = 1000

export interface Child {
  readonly path: string
  /** Undefined if the znode is gone, or may not be read. */
  readonly stat: Stat | undefined
}

/**
 * The beginning of the value of each listed child. A read gets the whole value, and an open page asks every second.
 * - A value is read again only after a change of its data or its ACL.
 * - One answer reads a few large values. The others follow with the next answers.
 */
export class ChildPreviews {
  /** By version and path. The oldest come first. */
  readonly #kept = new Map<string, string | undefined>()

  of(zk: Client, children: readonly Child[]): Promise<(string | undefined)[]> {
    let largeBytes = 0
    const preview = async ({ path, stat }: Child): Promise<string | undefined> => {
      // Reading a path of the peer could start a backup.
      if (stat === undefined || stat.dataLength === 0 || path.startsWith(PEER_PATHS)) return undefined
      const version = `${stat.mzxid} ${stat.aversion} ${path}`
      if (this.#kept.has(version)) return this.#kept.get(version)
      if (stat.dataLength > LARGE_BYTES) {
        if (largeBytes >= LARGE_BYTES_PER_ANSWER) return '…'
        largeBytes += stat.dataLength
      }
      const found = await ifReadable(zk.get(path))
      this.#kept.set(version, found && previewOf(found.value))
      if (this.#kept.size > PREVIEWS_MAX) this.#kept.delete(this.#kept.keys().next().value!)
      return this.#kept.get(version)
    }
    return Promise.all(children.map(preview))
  }
}
