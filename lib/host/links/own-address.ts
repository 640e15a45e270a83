/**
 * The address at which other peers dial this one, and its former addresses.
 *
 * - A peer requests a new address in its entry only to replace a former one. So an address that an operator has set
 *   stays, such as the name of a proxy or the address to which the peer is about to move.
 * - It forgets its former addresses once its entry has the current one.
 */
import { sameZxid, ZERO } from '../../model/zxid.ts'
import type { ResolvedPeerOptions } from '../options/peer-options.ts'

export interface AddressHistory {
  /** This peer's addresses since its entry was last correct, oldest first. */
  readonly held: readonly string[]
  /** Its address in the option `members`, if the transport has ever listened at that address. */
  readonly direct?: string | undefined
}

/** A peer's current address and its former ones. */
export type Move = Pick<OwnAddress, 'address' | 'left'>

const LEFT_MAX = 16
const WILDCARD = /^\w+:\/\/(0\.0\.0\.0|\[::\]):\d+$/
/** The address of a peer without the option `members`. */
const ALONE = 'memory://alone'

export function isWildcard(address: string): boolean {
  return WILDCARD.test(address)
}

export function canDial({ transport }: Pick<ResolvedPeerOptions, 'transport'>, address: string): boolean {
  return transport !== undefined && !isWildcard(address) && transport.understands(address)
}

/** Whether `config` comes from the option `members`. Otherwise the peer got it by joining or bootstrapping. */
export function isListedInOptions({ config }: Pick<ResolvedPeerOptions, 'config'>): boolean {
  return sameZxid(config.version, ZERO) && config.members.some(({ incarnation }) => incarnation === undefined)
}

export class OwnAddress {
  /** Undefined if this peer knows only a wildcard, or has no transport. */
  readonly address: string | undefined
  readonly #direct: string | undefined
  #left: readonly string[]

  /** The transport must already be listening. */
  constructor(options: Pick<ResolvedPeerOptions, 'id' | 'config' | 'transport'>, history: AddressHistory | undefined) {
    const given = options.config.members.find(({ id }) => id === options.id)?.address
    const listening = options.transport?.address
    const isDirect = given === listening || given === history?.direct
    this.#direct = isDirect ? given : undefined
    // An address in `members` that the transport never had is an alias or a proxy.
    const choices = isListedInOptions(options) && !isDirect && given !== ALONE ? [given, listening] : [listening]
    this.address = choices.find(each => each !== undefined && canDial(options, each))
    const held = history?.held ?? (given === undefined ? [] : [given])
    // Always keep the oldest address, because the entry most likely has it.
    this.#left = held
      .filter(each => each !== this.address)
      .filter((_, index, all) => index === 0 || index > all.length - LEFT_MAX)
  }

  get left(): readonly string[] {
    return this.#left
  }

  get history(): AddressHistory {
    return { held: this.address === undefined ? this.#left : [...this.#left, this.address], direct: this.#direct }
  }

  /** Called when the current list has this peer at `address`. */
  listedAt(address: string | undefined): void {
    if (address === this.address) this.#left = []
  }
}
