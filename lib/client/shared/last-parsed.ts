/** The check of a write and the next update get the same JSON, so a large value is parsed only once. */
import { json } from '../values/codec.ts'
import type { Codecs } from '../values/form.ts'

export const LARGE_BYTES = 1024

/** For codecs of JSON. Each call gets its own copy, because a schema may change its input. */
export function withLastParsed(codecs: Codecs): Codecs {
  let last: { readonly bytes: Buffer; readonly value: unknown } | undefined
  const decode = (bytes: Uint8Array): unknown => {
    if (bytes.length < LARGE_BYTES) return json.decode(bytes)
    if (!last?.bytes.equals(bytes)) last = { bytes: Buffer.from(bytes), value: json.decode(bytes) }
    return copyJson(last.value)
  }
  return { ...codecs, plain: { ...json, decode }, codec: { decode: bytes => codecs.check(decode(bytes)) } }
}

/** It is faster than `copyOutput`. */
function copyJson(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(copyJson)
  const copy: Record<string, unknown> = { ...value }
  for (const key in copy) if (typeof copy[key] === 'object' && Object.hasOwn(copy, key)) copy[key] = copyJson(copy[key])
  return copy
}
