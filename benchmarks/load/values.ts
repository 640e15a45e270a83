/** The values that the loads write: JSON of an exact length. One repeated byte would compress to nothing. */

/** A prime, so that keys in turn meet other values each time. Together they are longer than a compressor's window. */
export const VALUES = 4099
const FIELDS = ['id', 'host', 'port', 'zone', 'weight', 'version', 'owner', 'since', 'token', 'limit']
const made = new Map<number, readonly Buffer[]>()

/**
 * `VALUES` different values, the same in every run.
 * @param bytes at least 20
 * @example String(valuesOf(40)[0]) // such as {"id":"1k3x9a","host":83121,"x":"f0q2c"}
 */
export function valuesOf(bytes: number): readonly Buffer[] {
  if (!made.has(bytes)) {
    const random = pseudoRandom()
    made.set(
      bytes,
      Array.from({ length: VALUES }, () => jsonOf(bytes, random)),
    )
  }
  return made.get(bytes)!
}

/** The value for the write with this number. */
export const valueAt = (bytes: number, index: number): Buffer => valuesOf(bytes)[index % VALUES]!

function jsonOf(bytes: number, random: () => number): Buffer {
  const word = () => Math.floor(random() * 2 ** 32).toString(36)
  const end = '"x":""}'.length
  let text = '{'
  for (let at = 0; ; at++) {
    const name = `${FIELDS[at % FIELDS.length]}${Math.floor(at / FIELDS.length) || ''}`
    const field = `"${name}":${at % 2 === 0 ? `"${word()}"` : Math.floor(random() * 100_000)},`
    if (text.length + field.length + end > bytes) break
    text += field
  }
  const rest = bytes - text.length - end
  return Buffer.from(`${text}"x":"${''.padEnd(rest, word() + word() + word())}"}`)
}

/** Pseudo-random numbers from 0 to 1, the same in every run. */
export function pseudoRandom(): () => number {
  let state = 12345
  return () => {
    state = (Math.imul(state, 1103515245) + 12345) >>> 0
    return state / 2 ** 32
  }
}
