/**
 * A message port that yields to timers and I/O. Node.js delivers up to 1000 messages in a row, including those that
 * arrive meanwhile. Two threads that keep replying to each other would starve their timers, and so the heartbeat.
 */

import { setImmediate } from '../../platform/timers.ts'
import type { ThreadPort } from '../mailbox.ts'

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
