/**
 * Listens for a SIGHUP that would end the process, which is one without a listener of the application.
 * That includes a process under nohup, because Node.js gives the signal its default effect again when it starts.
 */
import type { EventEmitter } from 'node:events'
import { nextTick } from '../timers.ts'

const HANGUP = 'SIGHUP'
/** Marks the listeners of all copies of this package. */
const OWN = Symbol.for('vivarium.hangup')

/** Returns a function that stops listening. */
export function onFatalHangup(signals: EventEmitter, callback: (name: NodeJS.Signals) => void): () => void {
  let isWanted = true
  const hasOthers = (): boolean => signals.listeners(HANGUP).some(each => !(OWN in each))
  const listen = (): void => {
    signals.off('removeListener', listenIfAlone)
    if (isWanted && !signals.listeners(HANGUP).includes(listener)) signals.prependListener(HANGUP, listener)
  }
  const listenIfAlone = (): void => {
    if (!hasOthers()) listen()
  }
  const listener = (): void => {
    if (!hasOthers()) return callback(HANGUP)
    // A listener such as that of signal-exit acts only if it is alone. It removes itself, and raises the signal again.
    signals.off(HANGUP, listener).on('removeListener', listenIfAlone)
    nextTick(listen)
  }
  Object.assign(listener, { [OWN]: true })
  listen()
  return () => {
    isWanted = false
    signals.off(HANGUP, listener)
  }
}
