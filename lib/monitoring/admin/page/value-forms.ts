/**
 * A value as JSON, text or hex, and back to bytes. It needs no DOM.
 *
 * - An unedited draft encodes to the original bytes. A form that cannot guarantee this is not offered.
 * - JSON is laid out token by token, so numbers beyond 2⁵³ and repeated keys stay as they are.
 */

export type Form = 'JSON' | 'Text' | 'Hex'
export const FORMS: readonly Form[] = ['JSON', 'Text', 'Hex']

const BYTES_A_LINE = 16
/** Deeper levels are not indented further, which keeps the text linear in the size of the value. */
const DEPTH_MAX = 20

export interface Draft {
  readonly text: string
  /** Throws an Error that says what is wrong with the text. */
  encode(text: string): Uint8Array
}

/** The forms in which these bytes can be shown and edited, best first. */
export function formsOf(bytes: Uint8Array): Form[] {
  const text = textOf(bytes)
  if (text === undefined) return ['Hex']
  return isJson(text) ? ['JSON', 'Text', 'Hex'] : ['Text', 'Hex']
}

export function draftOf(bytes: Uint8Array, form: Form): Draft {
  if (form === 'Hex') return { text: hexLines(bytes).join('\n'), encode: bytesOfHex }
  const original = textOf(bytes)!
  const isCompact = form === 'JSON' && original === tokensOf(original).join('')
  // A textarea turns CR LF into LF.
  const lineEnd = original.includes('\r') ? '\r\n' : '\n'
  return {
    text: isCompact ? laidOut(original).join('') : original.replaceAll('\r\n', '\n'),
    encode(text) {
      if (form === 'JSON') JSON.parse(text)
      return new TextEncoder().encode(isCompact ? tokensOf(text).join('') : text.replaceAll('\n', lineEnd))
    },
  }
}

/** Undefined unless the bytes are UTF-8 without control characters, with one kind of line end. */
export function textOf(bytes: Uint8Array): string | undefined {
  if (bytes.some(byte => byte < 32 && byte !== 9 && byte !== 10 && byte !== 13)) return undefined
  try {
    const text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
    return text.includes('\r') && /[\r\n]/.test(text.replaceAll('\r\n', '')) ? undefined : text
  } catch {
    return undefined
  }
}

/** The tokens of valid JSON, with line breaks and indentation between them. */
export function laidOut(json: string): string[] {
  const tokens = tokensOf(json)
  let depth = 0
  const lineBreak = () => `\n${'  '.repeat(Math.min(depth, DEPTH_MAX))}`
  const opens = (token: string | undefined) => token === '{' || token === '['
  const closes = (token: string | undefined) => token === '}' || token === ']'
  return tokens.flatMap((token, index) => {
    if (opens(token)) depth++
    if (closes(token)) depth--
    if (closes(token) && !opens(tokens[index - 1])) return [lineBreak(), token]
    if (token === ',' || (opens(token) && !closes(tokens[index + 1]))) return [token, lineBreak()]
    return token === ':' ? [': '] : [token]
  })
}

/** Offset, bytes and characters, as `hexdump -C` has them. */
export function hexDump(bytes: Uint8Array): string {
  const lines = hexLines(bytes).map((line, index) => {
    const at = index * BYTES_A_LINE
    const printable = [...bytes.subarray(at, at + BYTES_A_LINE)].map(byte => (byte >= 32 && byte < 127 ? byte : 46))
    return `${at.toString(16).padStart(6, '0')}  ${line.padEnd(3 * BYTES_A_LINE)} ${String.fromCharCode(...printable)}`
  })
  return lines.join('\n')
}

export function fromBase64(base64: string | null): Uint8Array<ArrayBuffer> {
  return Uint8Array.from(atob(base64 ?? ''), character => character.charCodeAt(0))
}

export function toBase64(bytes: Uint8Array): string {
  return btoa(Array.from(bytes, byte => String.fromCharCode(byte)).join(''))
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}

function tokensOf(json: string): string[] {
  const tokens: string[] = []
  for (let at = 0, end = 1; at < json.length; at = end++) {
    const first = json[at]!
    if (first === '"') {
      while (end < json.length && json[end] !== '"') end += json[end] === '\\' ? 2 : 1
      end++
    } else if (/[\w-]/.test(first)) while (/[\w.+-]/.test(json[end] ?? '')) end++
    if (first.trim() !== '') tokens.push(json.slice(at, end))
  }
  return tokens
}

function hexLines(bytes: Uint8Array): string[] {
  return Array.from({ length: Math.ceil(bytes.length / BYTES_A_LINE) }, (_, line) => {
    const part = bytes.subarray(line * BYTES_A_LINE, (line + 1) * BYTES_A_LINE)
    return Array.from(part, byte => byte.toString(16).padStart(2, '0')).join(' ')
  })
}

function bytesOfHex(text: string): Uint8Array {
  const digits = text.replace(/\s/g, '')
  if (/[^\da-f]/i.test(digits) || digits.length % 2 === 1) throw new Error('Each byte needs two hexadecimal digits.')
  return Uint8Array.from(digits.match(/../g) ?? [], pair => Number.parseInt(pair, 16))
}
