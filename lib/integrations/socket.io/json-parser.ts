/**
 * The bytes of an adapter's message: JSON, followed by the binary data that it contains, as in Socket.IO's protocol.
 * - A zero byte ends the JSON, if binary data follow. JSON has no such byte.
 * - In such a message, the string `\0START,END` stands for binary data. Any other string that begins with `\0` gets a
 *   second one, so the data of a client cannot forge a reference.
 */

/** Converts the messages between the instances to bytes and back. The module `notepack.io` is one. */
export interface AdapterParser {
  /** A string is sent as UTF-8. */
  encode(message: unknown): Uint8Array | string
  /** If it throws, the adapter reports a gap. */
  decode(bytes: Buffer): unknown
}

const MARK = '\0'

export const jsonParser: AdapterParser = {
  encode(message) {
    if (!hasBinary(message)) return JSON.stringify(message)
    const binaries: Uint8Array[] = []
    let end = 0
    const json = JSON.stringify(message, function (this: Record<string, unknown>, key, value: unknown) {
      // `value` is the result of `toJSON`, which a Buffer has too.
      const bytes = bytesOf(this[key]) ?? bytesOf(value)
      if (bytes === undefined) return typeof value === 'string' && value.startsWith(MARK) ? MARK + value : value
      binaries.push(bytes)
      end += bytes.length
      return `${MARK}${end - bytes.length},${end}`
    })
    return Buffer.concat([Buffer.from(json + MARK), ...binaries])
  },

  decode(bytes) {
    const jsonEnd = bytes.indexOf(0)
    if (jsonEnd < 0) return JSON.parse(bytes.toString())
    const binaries = bytes.subarray(jsonEnd + 1)
    return JSON.parse(bytes.toString('utf8', 0, jsonEnd), (_, value: unknown) => {
      if (typeof value !== 'string' || !value.startsWith(MARK)) return value
      return value[1] === MARK ? value.slice(1) : binaries.subarray(...value.slice(1).split(',').map(Number))
    })
  },
}

function bytesOf(value: unknown): Uint8Array | undefined {
  if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength)
  return value instanceof ArrayBuffer ? new Uint8Array(value) : undefined
}

function hasBinary(value: unknown, isJsonForm = false): boolean {
  if (typeof value !== 'object' || value === null) return false
  if (Array.isArray(value)) return value.some(item => hasBinary(item))
  if (bytesOf(value) !== undefined) return true
  if (!isJsonForm && 'toJSON' in value && typeof value.toJSON === 'function') return hasBinary(value.toJSON(), true)
  return Object.values(value).some(field => hasBinary(field))
}
