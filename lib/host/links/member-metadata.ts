/**
 * The metadata file `members`, in which a peer caches the member list and addresses beside its log
 * (docs/internals/format.md).
 *
 * - No guarantee depends on it. A peer that loses it behaves as if it had never received that information.
 * - One write is in flight at a time, and the newest state is written last.
 */
import { hasCode } from '../../model/errors.ts'
import { type DynamicConfig, textOfList, textWithList } from '../../model/members/member-list.ts'
import type { Logger } from '../../platform/logger.ts'
import type { PeerAddress } from '../../platform/transport/membership-view.ts'
import type { Storage } from '../../storage/storage.ts'
import type { AddressHistory } from './own-address.ts'

/**
 * The address and data directory that another peer had at its last link. An entry without an incarnation admits any
 * directory, so only this record shows that one directory has replaced another.
 */
export interface LastSeenAddress extends PeerAddress {
  /** The incarnation that had this id before. */
  readonly replaced?: string | undefined
  /** The address of that incarnation, while the member's entry still has it. */
  readonly left?: string | undefined
}

/**
 * Returns `before` if nothing has changed.
 * @param listed the address in the peer's entry
 */
export function updateLastSeen(
  now: PeerAddress,
  before: LastSeenAddress | undefined,
  listed: string | undefined,
): LastSeenAddress {
  const isOther = before !== undefined && before.incarnation !== now.incarnation
  const hasLeft = listed !== now.address && (listed === before?.left || (isOther && listed === before.address))
  const { peer, incarnation, address } = now
  const left = hasLeft ? listed : undefined
  if (!isOther && before?.address === address && before.left === left) return before
  return { peer, incarnation, address, replaced: isOther ? before.incarnation : before?.replaced, left }
}

export interface MemberMetadata {
  /** The incarnation of the data directory that wrote the file. */
  readonly incarnation: string
  /** The newest committed list. */
  readonly list?: DynamicConfig | undefined
  readonly own: AddressHistory
  readonly seen: readonly LastSeenAddress[]
  /** The directory must not open again (old-copy.ts). Lists that it has logged meanwhile would hide the proof. */
  readonly isOldCopy?: true | undefined
}

/** A damaged file is treated as missing, and adds a text to `warnings`. */
export async function readMemberMetadata(
  storage: Pick<Storage, 'readNote'>,
  warnings: string[] = [],
): Promise<MemberMetadata | undefined> {
  try {
    const text = await storage.readNote?.('members')
    return text === undefined ? undefined : JSON.parse(text)
  } catch (error) {
    if (!hasCode(error, 'DATA_CORRUPT')) throw error
    warnings.push(`${(error as Error).message}. This peer looks for the members of its log and its options`)
    return undefined
  }
}

export class MemberMetadataWriter {
  readonly #storage: Pick<Storage, 'saveNote'>
  readonly #logger: Logger
  #saved: MemberMetadata | undefined
  #wanted: MemberMetadata | undefined
  #writing: Promise<void> = Promise.resolve()

  constructor(storage: Pick<Storage, 'saveNote'>, logger: Logger, saved: MemberMetadata | undefined) {
    this.#storage = storage
    this.#logger = logger
    this.#saved = saved
  }

  save(metadata: MemberMetadata): void {
    if (this.#wanted === undefined) this.#writing = this.#writing.then(() => this.#write())
    this.#wanted = metadata
  }

  /** Resolves when the last `save` has succeeded or failed. */
  settled(): Promise<void> {
    return this.#writing
  }

  async #write(): Promise<void> {
    const metadata = this.#wanted!
    this.#wanted = undefined
    if (this.#saved !== undefined && isSame(metadata, this.#saved)) return
    try {
      await this.#storage.saveNote?.('members', textWithList(metadata))
      this.#saved = metadata
    } catch (error) {
      this.#saved = undefined
      this.#logger.warn('the known members were not saved: after a restart this peer may dial old addresses', { error })
    }
  }
}

/** Runs at each change of a link, so it encodes nothing that grows with the fleet. */
function isSame(one: MemberMetadata, other: MemberMetadata): boolean {
  return (
    (one.list && textOfList(one.list)) === (other.list && textOfList(other.list)) &&
    JSON.stringify(one.own) === JSON.stringify(other.own) &&
    one.isOldCopy === other.isOldCopy &&
    one.seen.length === other.seen.length &&
    one.seen.every((each, at) => each === other.seen[at])
  )
}
