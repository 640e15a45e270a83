/** The name of the znode for a key of a shared map. docs/internals/format.md "Shared values and maps". */
import { badArguments } from '../values/client-options.ts'

/** In UTF-16 code units, as `length` counts. */
const KEY_LENGTH_MAX = 1024

/** The escape character, and what a name may not have (model/tree/path.ts). */
const ESCAPED = /[%/\p{Cc}\u{d800}-\u{f8ff}\u{fff0}-\u{10ffff}]/gu
const ESCAPES = /%u[\dA-F]{4}|(?:%[\dA-F][\dA-F])+/g
const EMPTY_KEY = '%'
/** Most keys are their own names. */
const PLAIN = /^[\w:@-]+$/

/** Throws BAD_ARGUMENTS for a key that is no string or too long. @example nameOfKey('a/b') // 'a%2Fb' */
export function nameOfKey(key: string): string {
  if (typeof key !== 'string') throw badArguments(`a key must be a string, and has the type ${typeof key}`)
  if (key.length > KEY_LENGTH_MAX) throw badArguments(`a key has ${key.length} characters; at most ${KEY_LENGTH_MAX}`)
  if (PLAIN.test(key)) return key
  if (key === '') return EMPTY_KEY
  if (key === '.' || key === '..') return '%2E'.repeat(key.length)
  // UTF-8 has no form for half of a surrogate pair.
  return key.replace(ESCAPED, found =>
    /\p{Cs}/u.test(found) ? `%u${found.charCodeAt(0).toString(16).toUpperCase()}` : encodeURIComponent(found),
  )
}

/** Undefined for a name that no key has, so that no two znodes stand for one key. */
export function keyOfName(name: string): string | undefined {
  if (name.length <= KEY_LENGTH_MAX && PLAIN.test(name)) return name
  if (name === EMPTY_KEY) return ''
  try {
    const key = name.replace(ESCAPES, found =>
      found[1] === 'u' ? String.fromCharCode(Number.parseInt(found.slice(2), 16)) : decodeURIComponent(found),
    )
    return nameOfKey(key) === name ? key : undefined
  } catch {
    return undefined
  }
}
