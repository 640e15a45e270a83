/** The form of a map's `ttl` in the data of its znode. docs/internals/format.md "Shared values and maps". */
import { keyOfName } from './key-names.js'

const START = new TextEncoder().encode('{"sharedMap":')
const RECORD = /^\{"sharedMap":\{"ttl":([\d.e+-]+)\}\}$/
const RECORD_BYTES_MAX = 64

type Data = Uint8Array | null | undefined

export function recordOf(ttl: number): Uint8Array {
  return new TextEncoder().encode(JSON.stringify({ sharedMap: { ttl } }))
}

/** Undefined unless the data are a record. Mirrors ask this of each value, so other data are not decoded. */
export function recordedTtl(data: Data): number | undefined {
  if (!data || data.length > RECORD_BYTES_MAX) return undefined
  for (let at = 0; at < START.length; at++) if (data[at] !== START[at]) return undefined
  const ttl = Number(RECORD.exec(new TextDecoder().decode(data))?.[1])
  return ttl > 0 ? ttl : undefined
}

/** A record is no value for the settings, mirror or outer map that has the map's znode. */
export function withoutRecord(data: Uint8Array | null): Uint8Array | null {
  return recordedTtl(data) === undefined ? data : null
}

/** Whether a map takes its child for an entry. */
export function isEntry(name: string, data: Uint8Array | null): boolean {
  return Boolean(withoutRecord(data)?.length) && keyOfName(name) !== undefined
}
