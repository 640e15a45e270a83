/**
 * Tells whether two peers use the same store: one writes a random nonce, and the other reads it at once.
 * - An id in the store could not tell, because a copy has it too. One store has many URLs, and one URL many stores.
 * - The peer that asks is the one that writes, so a copy that is synchronised from the original fails too.
 * - The objects hold nothing but nonces. They are not encrypted, so no change of the secret affects them.
 * - A full store keeps only one of the objects. A comparison whose nonce is deleted has no result.
 */
import type { Random } from '../../../model/random.ts'
import type { Clock } from '../../../platform/clock.ts'
import { isLackOfRoom } from '../../../store/room/lack-of-room.ts'
import type { Store } from '../../../store/store.ts'
import { callStore } from '../../../store/store-call.ts'

/** Some buckets take one write a second for each object. */
const OBJECTS = 4
const NONCE_BYTES = 16
const NONCES_KEPT = 64
const ATTEMPTS = 4

export const NONCE_OBJECTS = Array.from({ length: OBJECTS }, (_, at) => objectOf(Uint8Array.of(at)))

/** Resolves with whether the refused write should be tried again. */
type MakeRoom = (refusal: unknown, signal: AbortSignal) => Promise<boolean>

export class Nonces {
  readonly #store: Store
  readonly #clock: Clock
  readonly #random: Random
  readonly #makeRoom: MakeRoom

  constructor(store: Store, { clock, random }: { readonly clock: Clock; readonly random: Random }, makeRoom: MakeRoom) {
    this.#makeRoom = makeRoom
    this.#store = store
    this.#clock = clock
    this.#random = random
  }

  /** Resolves with a new nonce in hexadecimal, or with undefined if other writes came first each time. */
  async write(signal: AbortSignal): Promise<string | undefined> {
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      const nonce = Buffer.from(this.#random.bytes(NONCE_BYTES))
      if (await this.#addToAny(nonce, signal)) return nonce.toString('hex')
    }
    return undefined
  }

  async has(hex: string, signal: AbortSignal): Promise<boolean> {
    const nonce = Buffer.from(hex, 'hex')
    const object = await this.#read(objectOf(nonce), signal)
    return object !== undefined && Buffer.from(object.data).includes(nonce)
  }

  /** A full store takes no new object. The nonce then gets the first byte that leads to an existing one. */
  async #addToAny(nonce: Buffer, signal: AbortSignal): Promise<boolean> {
    for (let tried = 1; ; tried++) {
      try {
        return await this.#add(nonce, signal)
      } catch (error) {
        if (!isLackOfRoom(error) || (tried % OBJECTS === 0 && !(await this.#makeRoom(error, signal)))) throw error
        nonce[0]! += 1
      }
    }
  }

  async #add(nonce: Buffer, signal: AbortSignal): Promise<boolean> {
    const name = objectOf(nonce)
    const old = await this.#read(name, signal)
    const data = Buffer.concat(old ? [nonce, old.data] : [nonce]).subarray(0, NONCES_KEPT * NONCE_BYTES)
    const write = (inner: AbortSignal) => this.#store.write(name, data, old?.version, inner)
    return (await callStore(`write "${name}"`, { clock: this.#clock, signal }, write)) !== undefined
  }

  #read(name: string, signal: AbortSignal) {
    return callStore(`read "${name}"`, { clock: this.#clock, signal }, inner => this.#store.read(name, inner))
  }
}

function objectOf(nonce: Uint8Array): string {
  return `nonce-${nonce[0]! % OBJECTS}`
}
