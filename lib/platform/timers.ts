/**
 * The timers and task queues of Node.js. A test of the application may replace the global ones with fakes that run only
 * on demand, which would stop every peer and client.
 *
 * - Fakes that are installed later have no effect, because the functions are read when this file loads.
 * - Jest, Vitest and Sinon may have installed theirs earlier. They use @sinonjs/fake-timers, which keeps the originals.
 * - Under jsdom, the global timers are those of a browser: there is no `setImmediate`, and a timer has no `unref`.
 */
import nodeTimers from 'node:timers'

interface Fake {
  readonly clock?: Readonly<Record<string, unknown>>
}

function original<Owner, Name extends keyof Owner & string>(owner: Owner, name: Name): Owner[Name] {
  const installed = owner[name]
  return ((installed as Fake | undefined)?.clock?.[`_${name}`] as Owner[Name] | undefined) ?? installed
}

const timers = 'document' in globalThis ? nodeTimers : globalThis

export const setTimeout = original(timers, 'setTimeout')
export const clearTimeout = original(timers, 'clearTimeout')
export const setImmediate = original(timers, 'setImmediate')
export const clearImmediate = original(timers, 'clearImmediate')
export const queueMicrotask = original(globalThis, 'queueMicrotask')
export const nextTick = original(process, 'nextTick')
