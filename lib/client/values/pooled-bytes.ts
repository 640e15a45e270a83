import { type Codec, raw } from './codec.js'

/** V8 allocates shorter arrays on its heap, which is as fast as the pool. */
const POOLED_MIN = 65
const POOLED_MAX = 512
const POOL_BYTES = 4096

export function pooledRaw(): Codec<Uint8Array> {
  let pool = new ArrayBuffer(0)
  let used = POOL_BYTES
  const decode = (bytes: Uint8Array): Uint8Array => {
    const { length } = bytes
    if (length < POOLED_MIN || length > POOLED_MAX) return raw.decode(bytes)
    if (used + length > POOL_BYTES) {
      pool = new ArrayBuffer(POOL_BYTES)
      used = 0
    }
    const copy = new Uint8Array(pool, used, length)
    copy.set(bytes)
    used += length
    return copy
  }
  return { ...raw, decode }
}
