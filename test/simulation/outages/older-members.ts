/** Members that stand for those of release 0.2: their links speak protocol 5, and they probe no leader. */
import type { PeerId } from '../../../lib/model/ids.js'
import { decodeHello, encodeHello, handshakeKindOf, handshakeKinds } from '../../../lib/platform/transport/handshake.js'
import { Wire } from '../../../lib/testing/virtual/wire.js'
import { replaceMethod } from '../mutants/mutant.js'

export const OLDER_PROTOCOL = 5

/** Lowers the version in both hellos of every link of these members, until the returned function is called. */
export function speakOlderProtocol(older: readonly PeerId[]): () => void {
  return replaceMethod(Wire.prototype, 'send', send => {
    return function (this: Wire, parts) {
      if (handshakeKindOf(parts[0]!) !== handshakeKinds.hello) return send.call(this, parts)
      const hello = decodeHello(parts[0]!)
      const remote = Number(/\d+/.exec(this.remote)) as PeerId
      if (!older.includes(hello.peer) && !older.includes(remote)) return send.call(this, parts)
      return send.call(this, [encodeHello({ ...hello, protocolHighest: OLDER_PROTOCOL })])
    }
  })
}
