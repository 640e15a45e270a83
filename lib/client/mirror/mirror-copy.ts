/**
 * The decoded copy of a subtree behind a mirror.
 *
 * - It changes by whole transactions, so each state of it is the subtree at one zxid.
 * - Names are relative to the root znode, whose own name is ''.
 * - Data that do not decode or do not fit their schema leave the last valid value in place.
 * - While `keepsHidden` is set, a znode that an ACL hides keeps its last value too. The copy is then of no one zxid.
 */
import { ZooKeeperError } from '../../model/errors.ts'
import { isWithin } from '../../model/tree/path.ts'
import { sameZxid, ZERO, type Zxid } from '../../model/zxid.ts'
import type { DecodedZnodes, SharedMirrors } from '../channel/shared-mirrors.ts'
import type { CommittedTransaction, FollowedZnode } from '../channel/subtree-feed.ts'
import type { Chroot } from '../values/chroot.ts'
import { bindCodec, type Codec, decodeValue, tryDecode } from '../values/codec.ts'
import { deepFreeze } from '../values/frozen.ts'
import { type Stat, toStat } from '../values/stat.ts'
import { VersionedMap } from './versioned-map.ts'

/** A znode in a mirror. */
export interface MirroredZnode<T> {
  /** Frozen. Undefined for a znode without data. */
  readonly value: T | undefined
  /** Updated with the value. Until then it does not reflect changes of children or ACL. */
  readonly stat: Stat
  /** Why the current data are invalid. `value` is then the last valid one, if any. Absent for valid data. */
  readonly invalid?: ZooKeeperError
}
type Changes<T> = Map<string, MirroredZnode<T> | undefined>

export class MirrorCopy<T> implements DecodedZnodes {
  readonly znodes = new VersionedMap<MirroredZnode<T>>()
  zxid: Zxid = ZERO
  readonly invalid = new Map<string, ZooKeeperError>()
  #invalidSnapshot: ReadonlyMap<string, ZooKeeperError> | undefined
  readonly isOfMap: boolean
  keepsHidden = false
  /** The names of the znodes that are kept although the client cannot read them. */
  readonly hidden = new Set<string>()
  readonly #root: string
  readonly #codec: Codec<T>
  readonly #boundCodec: Codec<T>
  readonly #chroot: Chroot
  readonly #others: SharedMirrors
  readonly #decodes: (name: string) => boolean
  /** Stops sharing values with other mirrors. */
  readonly leave: () => void

  /**
   * @param root the server path of the root znode.
   * @param decodes false for a znode that gets no value
   */
  constructor(
    root: string,
    codec: Codec<T>,
    chroot: Chroot,
    others: SharedMirrors,
    decodes: (name: string) => boolean = () => true,
    isOfMap = false,
  ) {
    this.#decodes = decodes
    this.isOfMap = isOfMap
    this.#root = root
    this.#codec = codec
    this.#boundCodec = bindCodec(codec)
    this.#chroot = chroot
    this.#others = others
    this.leave = others.add(codec, this)
  }

  versionOf(path: string, stat: Stat): MirroredZnode<T> | undefined {
    const znode = isWithin(path, this.#root) ? this.znodes.present.get(this.nameOf(path)) : undefined
    return znode?.value !== undefined && znode.invalid === undefined && isSameVersion(znode.stat, stat)
      ? znode
      : undefined
  }

  /** Applies a snapshot. Returns the names of the changed znodes. */
  replace(zxid: Zxid, znodes: ReadonlyMap<string, FollowedZnode>): ReadonlySet<string> {
    const changes: Changes<T> = new Map()
    const missing = new Set(this.znodes.present.keys())
    for (const [path, { data, stat: found }] of znodes) {
      const name = this.nameOf(path)
      const stat = toStat(found)
      missing.delete(name)
      const known = this.znodes.present.get(name)
      if (known === undefined || !isSameVersion(known.stat, stat))
        changes.set(name, this.#decoded(name, path, data, stat, changes))
    }
    this.hidden.clear()
    for (const name of missing) this.#hide(name, changes)
    return this.#apply(zxid, changes)
  }

  /** Applies transactions in order. Returns the names of the changed znodes. */
  follow(transactions: readonly CommittedTransaction[]): ReadonlySet<string> {
    const changes: Changes<T> = new Map()
    for (const transaction of transactions) {
      for (const { path, data, stat, isHidden } of transaction.changes) {
        const name = this.nameOf(path)
        this.hidden.delete(name)
        if (isHidden) this.#hide(name, changes)
        // No Stat means that the znode is gone after the transaction, even if this change created it.
        else if (stat === undefined) changes.set(name, undefined)
        else changes.set(name, this.#decoded(name, path, data ?? null, toStat(stat), changes))
      }
    }
    return this.#apply(transactions.at(-1)?.zxid ?? this.zxid, changes)
  }

  /** Decodes data that are not in the tree, and keeps nothing of them. */
  tryDecode(path: string, data: Uint8Array): Omit<MirroredZnode<T>, 'stat'> {
    if (!this.#decodes(this.nameOf(path))) return { value: undefined }
    const decoded = tryDecode(this.#boundCodec, data, this.#chroot.toClient(path))
    return { ...decoded, value: deepFreeze(decoded.value) }
  }

  /** A root without data has nothing to keep, so a mirror that may read all else stays live. */
  #hide(name: string, changes: Changes<T>): void {
    const isEmptyRoot = name === '' && this.znodes.present.get(name)?.stat.dataLength === 0
    if (this.keepsHidden && !isEmptyRoot) this.hidden.add(name)
    else changes.set(name, undefined)
  }

  #apply(zxid: Zxid, changes: Changes<T>): ReadonlySet<string> {
    if (changes.size === 0 && sameZxid(zxid, this.zxid)) return new Set()
    this.zxid = zxid
    this.znodes.change(changes)
    for (const [name, znode] of changes) {
      if (znode?.invalid === undefined && !this.invalid.has(name)) continue
      this.#invalidSnapshot = undefined
      if (znode?.invalid === undefined) this.invalid.delete(name)
      else this.invalid.set(name, znode.invalid)
    }
    return new Set(changes.keys())
  }

  /** The same map until `invalid` changes. */
  invalidSnapshot(): ReadonlyMap<string, ZooKeeperError> {
    this.#invalidSnapshot ??= new Map(this.invalid)
    return this.#invalidSnapshot
  }

  #decoded(name: string, path: string, data: Uint8Array | null, stat: Stat, changes: Changes<T>): MirroredZnode<T> {
    if (!this.#decodes(name)) return { value: undefined, stat }
    const shared = this.#others.find(this.#codec, path, stat)
    if (shared !== undefined) return { value: shared.value as T | undefined, stat }
    try {
      return { value: deepFreeze(decodeValue(this.#boundCodec, data, this.#chroot.toClient(path))), stat }
    } catch (error) {
      if (!(error instanceof ZooKeeperError)) throw error
      const last = changes.has(name) ? changes.get(name) : this.znodes.present.get(name)
      return { value: last?.value, stat, invalid: error }
    }
  }

  nameOf(path: string): string {
    if (path === this.#root) return ''
    return path.slice(this.#root === '/' ? 1 : this.#root.length + 1)
  }
}

function isSameVersion(a: Stat, b: Stat): boolean {
  return a.mzxid === b.mzxid && a.czxid === b.czxid
}
