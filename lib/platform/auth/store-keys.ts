/** Derives the keys of a store from the shared secrets. A key gives away neither its secret nor a key of the links. */
import { createHmac, type KeyObject } from 'node:crypto'

/** Text counts as UTF-8. */
export function storeKeyOf(secret: string | Uint8Array | KeyObject): Uint8Array {
  return createHmac('sha256', secret).update('vivarium store v1: key').digest()
}

export function storeKeysOf(secrets: readonly (string | Uint8Array)[]): Uint8Array[] {
  return secrets.map(storeKeyOf)
}
