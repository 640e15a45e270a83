/**
 * Detects whether a connection begins with a frame or with a four-letter word, which is then its only message.
 *
 * - Only the few bytes that may still become a four-letter word are buffered.
 * - The limits for sessionless connections bound the duration and the number of such connections.
 */
import type { Socket } from 'node:net'
import type { ConnectionPorts } from './connection-dependencies.js'

/** The first byte of a TLS connection. */
export const TLS_HANDSHAKE = 0x16

export class Greeting {
  readonly #socket: Socket
  readonly #ports: Pick<ConnectionPorts, 'word' | 'traffic'>
  readonly #end: (text: string) => void
  #said: Buffer = Buffer.alloc(0)
  /** A four-letter word was received. Its response ends the connection. */
  isWord = false

  constructor(socket: Socket, ports: Pick<ConnectionPorts, 'word' | 'traffic'>, end: (text: string) => void) {
    this.#socket = socket
    this.#ports = ports
    this.#end = end
  }

  /** The bytes that belong to frames. Undefined if the first bytes are a word, or may still become one. */
  hear(chunk: Buffer): Buffer | undefined {
    this.#said = Buffer.concat([this.#said, chunk])
    const { word, traffic } = this.#ports
    const answer = word(this.#said)
    if (answer === undefined) return this.#said
    if (answer === 'unfinished') return undefined
    this.isWord = true
    // Stop reading: the response may take time, and later bytes must not interfere.
    this.#socket.pause()
    void answer.then(text => {
      this.#end(text)
      traffic.sent += 1
    })
    return undefined
  }
}
