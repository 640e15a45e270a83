/**
 * Tells whether two peers use the same store: one writes a random nonce, and the other reads it at once.
 * - An id in the store could not tell, because a copy has it too. One store has many URLs, and one URL many stores.
 * - The peer that asks is the one that writes, so a copy that is synchronised from the original fails too.
 * - The objects hold nothing but nonces. They are not encrypted, so no change of the secret affects them.
 */
import type { Random } from '../../../model/random.js'
import type { Clock } from '../../../platform/clock.js'
import type { Store } from '../../../store/store.js'
import { callStore } from '../../../store/store-call.js'

/** Some buckets take one write a second for each object. */
const OBJECTS = 4
const NONCE_BYTES = 16
const NONCES_KEPT = 64
const ATTEMPTS = 4

export class Nonces {
  readonly #store: Store
  readonly #clock: Clock
  readonly #random: Random

  constructor(store: Store, { clock, random }: { readonly clock: Clock; readonly random: Random }) {
    this.#store = store
    this.#clock = clock
    this.#random = random
  }

  /** Resolves with a new nonce in hexadecimal, or with undefined if other writes came first each time. */
  async write(signal: AbortSignal): Promise<string | undefined> {
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      const nonce = Buffer.from(this.#random.bytes(NONCE_BYTES))
      const name = objectOf(nonce)
      const old = await this.#read(name, signal)
      const data = Buffer.concat(old ? [nonce, old.data] : [nonce]).subarray(0, NONCES_KEPT * NONCE_BYTES)
      const write = (inner: AbortSignal) => this.#store.write(name, data, old?.version, inner)
      const version = await callStore(`write "${name}"`, { clock: this.#clock, signal }, write)
      if (version !== undefined) return nonce.toString('hex')
    }
    return undefined
  }

  async has(hex: string, signal: AbortSignal): Promise<boolean> {
    const nonce = Buffer.from(hex, 'hex')
    const object = await this.#read(objectOf(nonce), signal)
    return object !== undefined && Buffer.from(object.data).includes(nonce)
  }

  #read(name: string, signal: AbortSignal) {
    return callStore(`read "${name}"`, { clock: this.#clock, signal }, inner => this.#store.read(name, inner))
  }
}

function objectOf(nonce: Uint8Array): string {
  return `nonce-${nonce[0]! % OBJECTS}`
}
