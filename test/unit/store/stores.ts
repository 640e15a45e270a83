/** Stores in memory for the tests of encryption and backups. */
import { createHash } from 'node:crypto'
import { storeKeysOf } from '../../../lib/platform/auth/store-keys.ts'
import { EncryptedStore } from '../../../lib/store/encrypted-store.ts'
import type { Store } from '../../../lib/store/store.ts'
import { VirtualClock } from '../../support/virtual-clock.ts'

export const OLD = 'the old secret of the fleet'
export const NEW = 'the new secret of the fleet'
export const signal = new AbortController().signal

export function encrypted(store: Store, secrets: readonly string[] = [OLD], clock = new VirtualClock()) {
  return new EncryptedStore(store, { secrets: () => storeKeysOf(secrets), clock })
}

/** Bytes that zlib cannot compress, the same for the same seed. */
export function noise(length: number, seed: number | string = 0): Buffer {
  return createHash('shake128', { outputLength: length }).update(String(seed)).digest()
}

/** Replaces the stored bytes of an object. Resolves with the new version. */
export async function change(store: Store, name: string, how: (bytes: Buffer) => Uint8Array): Promise<string> {
  const { data, version } = (await store.read(name, signal))!
  return (await store.write(name, how(Buffer.from(data)), version, signal))!
}

/** Each call goes through `around`, which may count, delay or fail it. */
export function intercepted(
  store: Store,
  around: <T>(call: () => Promise<T>, method: string, name: string) => Promise<T>,
): Store {
  return {
    maxBytes: store.maxBytes,
    read: name => around(() => store.read(name, signal), 'read', name),
    write: (name, data, expected) => around(() => store.write(name, data, expected, signal), 'write', name),
    delete: name => around(() => store.delete(name, signal), 'delete', name),
  }
}
