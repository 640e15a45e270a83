/** Derives the keys of a store from the shared secrets. A key gives away neither its secret nor a key of the links. */
import { createHash, createHmac, type KeyObject } from 'node:crypto'

const ID_DIGITS = 16

/** Text counts as UTF-8. */
export function storeKeyOf(secret: string | Uint8Array | KeyObject): Uint8Array {
  return createHmac('sha256', secret).update('vivarium store v1: key').digest()
}

export function storeKeysOf(secrets: readonly (string | Uint8Array)[]): Uint8Array[] {
  return secrets.map(storeKeyOf)
}

/** Names a secret to clients. It gives away neither the secret nor its store key. */
export function secretIdOf(storeKey: Uint8Array): string {
  return createHmac('sha256', storeKey).update('vivarium bus v1: id').digest('hex').slice(0, ID_DIGITS)
}

/** @param origin the first bootstrap id of the ensemble, if it has one */
export function fleetIdOf(ensemble: string, origin = ''): string {
  return createHash('sha256').update(`${ensemble}\0${origin}`).digest('hex').slice(0, ID_DIGITS)
}
