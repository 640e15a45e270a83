/**
 * Names the application's call site in an error that is raised elsewhere.
 *
 * Inside a promise's handler, V8 records the functions that await that promise. So a call captures no stack when it
 * begins, and only a failure pays for one.
 */
import { ZooKeeperError } from '../model/errors.ts'

const FRAMES_MAX = 4
/** Room in a stack for this package's own frames, which lie between an error and the application. */
const OWN_FRAMES = 20
/** An error that rejects many calls gets the callers of the first few. */
const STACK_LINES_MAX = 100

/** The callers of the function that created `here`, nearest first, without those inside Node.js. */
export function callerOf(here: Error): string {
  const frames = String(here.stack).split('\n').slice(2)
  const shown = frames.filter(frame => !/[ (]node:/.test(frame)).slice(0, FRAMES_MAX)
  return shown.map(frame => frame.trim().replace(/^at /, '')).join(' < ') || 'a caller without a stack'
}

/** The current stack. After an `await`, it names the functions that wait for the current one. */
export function awaitingCallers(): string {
  return withFramesMax(STACK_LINES_MAX, () => String(new Error().stack))
}

/** Makes an error that gets its stack later, from `withCurrentStack`. The stack is most of an error's cost. */
export function withoutStack<E>(make: () => E): E {
  return withFramesMax(0, make)
}

/** Replaces the stack of a new ZooKeeperError with the current one. Returns its argument. */
export function withCurrentStack<E>(error: E): E {
  if (isOurs(error)) capture(error, withCurrentStack)
  return error
}

/**
 * Appends the current callers to the stack of a ZooKeeperError, and keeps its frames. Returns its argument.
 *
 * @param site an error whose stack has the callers. @default the current stack
 * @example try { return await work() } catch (error) { throw withCallers(error) }
 */
export function withCallers<E>(error: E, site?: Error): E {
  if (!isOurs(error)) return error
  const lines = String(error.stack).split('\n')
  const here = site ?? withoutStack(() => new Error())
  if (site === undefined) capture(here, withCallers)
  const frames = String(here.stack).split('\n')
  const added = frames.slice(1).filter(frame => !lines.includes(frame))
  if (lines.length < STACK_LINES_MAX) error.stack = [...lines, ...added].join('\n')
  return error
}

/** `withCallers` as a rejection handler. @example return work.catch(rethrowWithCallers) */
export function rethrowWithCallers(error: unknown): never {
  throw withCallers(error)
}

function isOurs(error: unknown): error is ZooKeeperError {
  return error instanceof ZooKeeperError && Object.isExtensible(error)
}

function capture(error: Error, above: (error: never) => unknown): void {
  const limit = Error.stackTraceLimit
  withFramesMax(limit > 0 ? limit + OWN_FRAMES : 0, () => Error.captureStackTrace(error, above))
}

function withFramesMax<R>(frames: number, act: () => R): R {
  const limit = Error.stackTraceLimit
  // Unlike an assignment, Reflect.set does not throw under --frozen-intrinsics.
  Reflect.set(Error, 'stackTraceLimit', frames)
  try {
    return act()
  } finally {
    Reflect.set(Error, 'stackTraceLimit', limit)
  }
}
