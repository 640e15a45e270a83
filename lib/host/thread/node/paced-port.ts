/**
 * A message port that takes turns with timers and I/O. Node.js delivers up to 1000 messages in a row, also those that
 * arrive meanwhile. Two threads that keep answering each other would then get no timer, and so no heartbeat.
 */
import type { ThreadPort } from '../mailbox.js'

export function paced(port: ThreadPort): ThreadPort {
  return {
    postMessage: message => port.postMessage(message),
    on(event, listener) {
      const arrived: unknown[] = []
      const deliver = (): void => {
        for (const message of arrived.splice(0)) listener(message)
      }
      port.on(event, message => {
        if (arrived.push(message) === 1) setImmediate(deliver)
      })
    },
  }
}
