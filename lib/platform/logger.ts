/**
 * The logger interface. Only the default loggers of `start` and `Peer.open` write to the console (R1).
 *
 * A logger that throws does not affect the peer (`guardLogger`). health() reports the failure.
 */
import { fieldOf, reasonIn, ZooKeeperError } from '../model/errors.ts'
import { allMessages, isError, messageOf, textOf, withInnerErrors } from '../model/thrown-text.ts'
import { currentContext } from './async-context.ts'
import { checkUnawaited, NOT_SUBSCRIBED } from './returned-work.ts'

/** The values that come with a log message, by name. */
export type LogFields = Readonly<Record<string, unknown>>

/**
 * A logger of winston fits as it is. An error in `fields` is a copy whose `message`, `stack` and inner errors are
 * enumerable, so a logger that writes JSON keeps them.
 *
 * @example const peer = await Peer.open({ id: 1, dataDir: ':memory:', logger: consoleLogger() })
 */
export interface Logger {
  debug(message: string, fields?: LogFields): void
  info(message: string, fields?: LogFields): void
  warn(message: string, fields?: LogFields): void
  error(message: string, fields?: LogFields): void
}

export const logLevels = ['debug', 'info', 'warn', 'error'] as const
/** The severity of a log message. */
export type LogLevel = (typeof logLevels)[number]

/** The key of a peer's guarded logger. It is registered, so another copy of this package finds it too. */
export const LOGGER = Symbol.for('vivarium.logger')

/** Writes nothing. */
export const silentLogger: Logger = Object.freeze({ debug() {}, info() {}, warn() {}, error() {} })

/**
 * Writes one console line per message, at `level` and above. Fields follow the message as `name=value`. Line breaks and
 * other control characters are escaped, so a search finds whole messages, and no client can forge a line.
 *
 * @example consoleLogger({ level: 'warn' })
 * @param options.level lowest level that is written. @default 'info'
 * @throws BAD_OPTIONS for another level
 */
export function consoleLogger(options: { readonly level?: LogLevel | undefined } = {}): Logger {
  const lowest = logLevels.indexOf(options.level ?? 'info')
  if (lowest < 0) throw new ZooKeeperError('BAD_OPTIONS', `level must be one of ${logLevels.join(', ')}`)
  const write = (level: LogLevel) => {
    if (logLevels.indexOf(level) < lowest) return () => {}
    return (message: string, fields?: LogFields) => {
      console[level](`vivarium ${level}: ${logLine(message, fields)}`)
    }
  }
  const logger = { debug: write('debug'), info: write('info'), warn: write('warn'), error: write('error') }
  // Not with ignored-options.ts, which an import of the package would then load.
  const ignored = Object.keys(options).filter(name => name !== 'level')
  if (ignored.length > 0)
    logger.warn('consoleLogger does not have these options, and ignores them. Did you mean level?', {
      options: ignored,
    })
  return logger
}

/** The methods of a pino instance that are used. pino takes the fields first. */
export interface PinoLike {
  debug(fields: object, message: string): void
  info(fields: object, message: string): void
  warn(fields: object, message: string): void
  error(fields: object, message: string): void
}

/**
 * Makes a `Logger` of a pino instance.
 *
 * @example Peer.open({ …, logger: pinoLogger(pino({ name: 'coordination' })) })
 * @throws BAD_OPTIONS when one of the methods is missing
 */
export function pinoLogger(pino: PinoLike): Logger {
  if (logLevels.some(level => typeof pino?.[level] !== 'function')) {
    throw new ZooKeeperError('BAD_OPTIONS', `pinoLogger takes a logger with the methods ${logLevels.join(', ')}`)
  }
  return {
    debug: (message, fields = {}) => pino.debug(withVisibleErrors(fields), message),
    info: (message, fields = {}) => pino.info(withVisibleErrors(fields), message),
    warn: (message, fields = {}) => pino.warn(withVisibleErrors(fields), message),
    error: (message, fields = {}) => pino.error(withVisibleErrors(fields), message),
  }
}

/**
 * Wraps a logger so that it cannot throw, and adds the `common` fields. `failed` receives each error.
 * The logger runs in the current context, or it would add the id of an unrelated request to its lines.
 */
export function guardLogger(given: Logger, common: LogFields, failed: (error: unknown) => void): Logger {
  if (given === silentLogger) return given
  // A pino instance has the methods of a Logger, but drops the fields that follow a message.
  const logger = Symbol.for('pino.serializers') in given ? pinoLogger(given as unknown as PinoLike) : given
  const inContext = currentContext()
  const notSubscribed = (): void => failed(new ZooKeeperError('BAD_OPTIONS', `the logger ${NOT_SUBSCRIBED}`))
  const guard =
    (level: LogLevel) =>
    (message: string, fields?: LogFields): void => {
      try {
        const all = withVisibleErrors({ ...common, ...fields })
        inContext(() => checkUnawaited(logger[level](message, all), failed, notSubscribed))
      } catch (error) {
        failed(error)
      }
    }
  return { debug: guard('debug'), info: guard('info'), warn: guard('warn'), error: guard('error') }
}

const ERROR_FIELDS = ['name', 'message', 'stack', 'code', 'cause', 'errors', 'error', 'suppressed']
const DEPTH_MAX = 8

/**
 * JSON leaves out an error's message, stack and cause, and pino adds them only under the key `err`.
 * @param edit replaces each text in the fields, and in their errors and lists
 */
export function withVisibleErrors(fields: LogFields, edit = (text: string) => text): LogFields {
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, visible(value, [], edit)]))
}

/** @param outer the errors and lists that contain `value`. Causes may form a cycle. */
function visible(value: unknown, outer: readonly unknown[], edit: (text: string) => string): unknown {
  if (typeof value === 'string') return edit(value)
  if (!isError(value) && !Array.isArray(value)) return value
  if (outer.includes(value)) return edit(textOf(value))
  if (outer.length === DEPTH_MAX) return edit(allMessages(value, textOf(value)))
  const inner = [...outer, value]
  if (Array.isArray(value)) return value.map(each => visible(each, inner, edit))
  const own = { writable: true, configurable: true }
  // V8 formats a stack when it is first replaced, which throws if the name or the message has no text.
  const blank = Object.defineProperty(new Error(), 'stack', { ...own, value: undefined })
  const copy = Object.setPrototypeOf(blank, Object.getPrototypeOf(value))
  for (const name of new Set([...ERROR_FIELDS, ...Object.keys(value as Error)])) {
    const field = visible(fieldOf(value, name), inner, edit)
    Object.defineProperty(copy, name, { ...own, value: field, enumerable: field !== undefined })
  }
  // An inherited toJSON may omit the stack, or read private fields that the copy lacks.
  return Object.defineProperty(copy, 'toJSON', { ...own, value: undefined, enumerable: false })
}

const BARE = /^[\w.,:/@+-]+$/
const CONTROL = /[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu
const STACKS_MAX = 10

/**
 * A message with its fields as one line of text: `no link peer=1 to=3 why="the other side closed it"`.
 * The line has no control characters, whatever a client or another peer has put into a field.
 */
export function logLine(message: string, fields: LogFields = {}): string {
  const pairs = Object.entries(fields).flatMap(([name, value]) => (value === undefined ? [] : `${name}=${show(value)}`))
  const escaped = (sign: string) => (sign === '\n' ? '\\n' : `\\u${sign.charCodeAt(0).toString(16).padStart(4, '0')}`)
  return [message, ...pairs].join(' ').replace(CONTROL, escaped)
}

function show(value: unknown): string {
  if (typeof value === 'object' && value !== null && !isError(value)) return jsonOf(value)
  const text = isError(value) ? allStacks(value) : textOf(value)
  return BARE.test(text) ? text : JSON.stringify(text)
}

/** The stacks of an error and of the first errors inside it, and the messages of the others. */
export function allStacks(error: Error): string {
  const all = withInnerErrors(error)
  const [first, others] = [all.slice(0, STACKS_MAX), all.slice(STACKS_MAX)]
  const causes = new Set(first.map(each => fieldOf(each, 'cause')))
  const parts = first.map(each => (isError(each) ? stackOf(each) : causes.has(each) ? show(each) : messageOf(each)))
  return [...parts, allMessages(others, '')].filter(Boolean).join('\ncaused by ')
}

/** The stack of an error of RxJS lacks its message. */
function stackOf(error: Error): string {
  const [stack, message] = [textOf(fieldOf(error, 'stack') ?? ''), textOf(fieldOf(error, 'message'))]
  return stack.includes(message) ? stack : [textOf(error), stack].filter(Boolean).join('\n')
}

function jsonOf(value: object): string {
  const plain = (_: string, each: unknown) =>
    isError(each) ? allMessages(each, textOf(each)) : typeof each === 'bigint' ? textOf(each) : each
  try {
    return JSON.stringify(value, plain)
  } catch (error) {
    return JSON.stringify(`not printable: ${reasonIn(error)}`)
  }
}
