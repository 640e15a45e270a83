/**
 * Estimates the bytes that a base of the leader's tree would have, so that growth is refused before the store's limit.
 * Only a base tells them exactly. Since the last one, they have changed by at most the tree's own bytes, and have grown
 * by at most the changes.
 */
import type { DataTree } from '../../../core/tree/data-tree.ts'
import type { LayeredBackup } from '../../../store/backup-reader.ts'

/** The Stat and ACL of a usual znode. */
const ZNODE_BYTES = 48
/** Shares of the store's limit. */
const FULL = 0.9
const NEAR = 0.8
/** Near the limit, a new base is due when the tree's bytes have changed by this share of the limit. */
const STEP = 1 / 32

interface Size {
  /** Compressed. */
  readonly bytes: number
  readonly treeBytes: number
}

type Backup = Pick<LayeredBackup, 'bytes' | 'uploads'>

export class BackupSize {
  readonly #tree: Pick<DataTree, 'bytes' | 'size'>
  readonly #maxBytes: () => number
  /** Of the last base. For one of another leader, `treeBytes` is of a later state. */
  #base: (Size & { readonly isOwn: boolean }) | undefined
  /** Of that base with its changes. */
  #total: Size | undefined

  constructor(tree: Pick<DataTree, 'bytes' | 'size'>, maxBytes: () => number) {
    this.#tree = tree
    this.#maxBytes = maxBytes
  }

  /** Before compression. */
  get treeBytes(): number {
    return this.#tree.bytes + ZNODE_BYTES * this.#tree.size
  }

  get isFull(): boolean {
    return this.#share >= FULL
  }

  /** Of a base of the present tree. */
  get bytes(): number {
    return this.#share * this.#maxBytes()
  }

  /** A base would tell whether the tree is full. */
  get needsBase(): boolean {
    const base = this.#base
    if (base === undefined || this.#share < NEAR) return false
    return !base.isOwn || Math.abs(this.treeBytes - base.treeBytes) >= STEP * this.#maxBytes()
  }

  /** The tree has lost a good part of its bytes since the last base. */
  get hasShrunk(): boolean {
    return this.treeBytes <= (1 - 2 * STEP) * (this.#base?.treeBytes ?? 0)
  }

  /** The index was read. */
  found(latest: Backup): void {
    if (this.#base !== undefined) return
    const { treeBytes } = this
    this.#base = { bytes: latest.uploads[0]!.bytes, treeBytes, isOwn: false }
    this.#total = { bytes: latest.bytes, treeBytes }
  }

  /** Changes were uploaded. */
  added({ bytes }: Backup, treeBytes: number): void {
    this.#total = { bytes, treeBytes }
  }

  /** A base was uploaded. Changes may have gone on beside it. */
  measured({ bytes, uploads }: Backup, treeBytes: number): void {
    this.#base = { bytes: uploads[0]!.bytes, treeBytes, isOwn: true }
    this.#total = { bytes, treeBytes: bytes > this.#base.bytes ? this.#total!.treeBytes : treeBytes }
  }

  /** A base had more than this share of the limit. */
  exceeded(share: number, treeBytes: number): void {
    this.#base = { bytes: share * this.#maxBytes(), treeBytes, isOwn: true }
    this.#total = this.#base
  }

  get #share(): number {
    const [base, total, { treeBytes }] = [this.#base, this.#total, this]
    if (base === undefined || total === undefined) return 0
    const byTree = base.bytes + treeBytes - base.treeBytes
    const byChanges = Math.max(base.bytes, total.bytes) + Math.max(0, treeBytes - total.treeBytes)
    return Math.min(byTree, byChanges) / this.#maxBytes()
  }
}
