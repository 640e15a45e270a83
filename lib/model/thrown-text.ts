/** The texts of thrown values, and of the errors inside them. Any value can be thrown, so nothing here throws. */
import { inspect } from 'node:util'
import { errorChain, fieldOf, unlessThrows } from './errors.ts'

const MESSAGES_LENGTH_MAX = 1000
/** No message is cut below this length to make room for others. */
const SHARE_MIN = 40
const INNER_ERRORS_MAX = 1000
const SEPARATOR = ': '

/** As `String`, but it never throws, and shows the fields of an object. Nested objects often hold credentials. */
export function textOf(thrown: unknown): string {
  const text = unlessThrows(() => String(thrown))
  if (text !== undefined && text !== '[object Object]') return text
  return unlessThrows(() => inspect(thrown, { depth: 0, breakLength: Number.POSITIVE_INFINITY })) ?? 'not printable'
}

/** Under Jest, the errors of Node.js come from another realm. Those of RxJS only inherit from `Error`. */
export function isError(value: unknown): value is Error {
  return Error.isError(value) || unlessThrows(() => value instanceof Error) === true
}

/**
 * A thrown value and all that it contains, the nearest first: each `cause`, the `errors` of an `AggregateError` or of
 * RxJS, and both parts of a `SuppressedError`. The fields decide, because compilers have classes of their own.
 */
export function withInnerErrors(thrown: unknown): unknown[] {
  return errorChain(thrown, each => unlessThrows(() => innerErrors(each)) ?? [], INNER_ERRORS_MAX)
}

function innerErrors(outer: unknown): readonly unknown[] {
  if (Array.isArray(outer)) return outer.slice(0, INNER_ERRORS_MAX)
  const [cause, errors, error, suppressed] = ['cause', 'errors', 'error', 'suppressed'].map(name =>
    fieldOf(outer, name),
  )
  // HTTP clients have the body of a response in `error`.
  const parts = suppressed !== undefined || isError(error) ? [error, suppressed] : []
  return [cause, ...parts, ...(Array.isArray(errors) ? innerErrors(errors) : [])]
}

/** Empty for an object without a message, since its fields may hold credentials. */
export function messageOf(inner: unknown): string {
  if (inner === null) return ''
  if (Object(inner) !== inner) return textOf(inner)
  const message = fieldOf(inner, 'message')
  return typeof message === 'string' ? message : ''
}

/**
 * The messages of a thrown value and of the errors inside it, in at most 1000 characters. `fetch` says only there why
 * it has failed. Long messages are cut to an equal length, so that the first one does not displace the others.
 *
 * @param own the text of the value itself
 */
export function allMessages(thrown: unknown, own = ownText(thrown)): string {
  const messages = [...new Set([own, ...withInnerErrors(thrown).slice(1).map(messageOf)])].filter(Boolean)
  const joined = (share: number): string => {
    let text = ''
    for (const message of messages) {
      const cut = message.slice(0, share)
      if (text.length <= MESSAGES_LENGTH_MAX && !quotes(text, cut)) text += text === '' ? cut : SEPARATOR + cut
    }
    return text
  }
  const whole = joined(MESSAGES_LENGTH_MAX)
  const text = whole.length <= MESSAGES_LENGTH_MAX ? whole : joined(shareOf(messages))
  return text.slice(0, MESSAGES_LENGTH_MAX).toWellFormed()
}

/** `textOf` would show the stack of an error in a field of a plain object. */
function ownText(thrown: unknown): string {
  if (isError(thrown)) return textOf(fieldOf(thrown, 'message'))
  if (fieldOf(thrown, 'constructor') !== Object) return textOf(thrown)
  const fields = unlessThrows(() => Object.entries(thrown as object)) ?? []
  return textOf(Object.fromEntries(fields.map(([name, value]) => [name, isError(value) ? messageOf(value) : value])))
}

/** An error often repeats the message of its cause. `job 10` does not repeat `job 1`. */
function quotes(text: string, message: string): boolean {
  return text.includes(message) && new RegExp(`(?<!\\w)${RegExp.escape(message)}(?!\\w)`).test(text)
}

/** The length at which the long messages fill the room that the short ones leave. */
function shareOf(messages: readonly string[]): number {
  let room = MESSAGES_LENGTH_MAX - SEPARATOR.length * (messages.length - 1)
  const lengths = messages.map(({ length }) => length).sort((a, b) => b - a)
  while (lengths.length > 1 && lengths.at(-1)! * lengths.length <= room) room -= lengths.pop()!
  return Math.max(SHARE_MIN, Math.floor(room / lengths.length))
}
