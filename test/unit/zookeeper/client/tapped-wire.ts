/** Real sockets for `connect` that a test can cut, hold back, and use to make a server seem older. */
import { systemDependencies } from '../../../../lib/zookeeper/client/system-dependencies.ts'
import type { WireDependencies } from '../../../../lib/zookeeper/client/wire-dependencies.ts'

const UNKNOWN_OP_CODE = 9999

export class TappedWire {
  /** Ends the present connection. */
  cut = (): void => undefined
  /** Runs once, before the first write that contains `text` leaves. */
  before: { readonly text: string; act(): Promise<unknown> } | undefined
  readonly #unknown: readonly number[]

  /** @param unknown opcodes that the server seems not to know */
  constructor(unknown: readonly number[] = []) {
    this.#unknown = unknown
  }

  readonly dial: WireDependencies['dial'] = (endpoint, handlers) => {
    const socket = systemDependencies(undefined).dial(endpoint, handlers)
    let written: Promise<unknown> | undefined
    this.cut = () => handlers.closed('the test has cut the connection')
    return {
      close: socket.close,
      write: bytes => {
        const frames = Buffer.from(bytes)
        for (let at = 0; written !== undefined && at < frames.length; at += 4 + frames.readInt32BE(at))
          if (this.#unknown.includes(frames.readInt32BE(at + 8))) frames.writeInt32BE(UNKNOWN_OP_CODE, at + 8)
        const before = this.before && frames.includes(this.before.text) ? this.before : undefined
        if (before !== undefined) this.before = undefined
        written = Promise.resolve(written)
          .then(before?.act)
          .then(() => socket.write(frames))
      },
    }
  }
}
