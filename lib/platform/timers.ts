/**
 * The timers and task queues of Node.js. A test of the application may replace the global ones with fakes that run only
 * on demand, which would stop every peer and client.
 *
 * - Fakes that are installed later have no effect, because the functions are read when this file loads.
 * - Jest, Vitest and Sinon may have installed theirs earlier. They use @sinonjs/fake-timers, which keeps the originals.
 */

interface Fake {
  readonly clock?: Readonly<Record<string, unknown>>
}

function original<Owner, Name extends keyof Owner & string>(owner: Owner, name: Name): Owner[Name] {
  const installed = owner[name]
  return ((installed as Fake | undefined)?.clock?.[`_${name}`] as Owner[Name] | undefined) ?? installed
}

export const setTimeout = original(globalThis, 'setTimeout')
export const clearTimeout = original(globalThis, 'clearTimeout')
export const setImmediate = original(globalThis, 'setImmediate')
export const clearImmediate = original(globalThis, 'clearImmediate')
export const queueMicrotask = original(globalThis, 'queueMicrotask')
export const nextTick = original(process, 'nextTick')
