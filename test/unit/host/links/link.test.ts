import { expect } from 'chai'
import { Link } from '../../../../lib/host/links/link.js'
import type { LinkId, PeerId } from '../../../../lib/model/ids.js'
import { PROTOCOL_HIGHEST, PROTOCOL_LOWEST } from '../../../../lib/model/messages/peer-protocol.js'
import type { Connection } from '../../../../lib/platform/transport/transport.js'

/** One object for all links, as in a broadcast. */
const MESSAGE = { kind: 'snapshotEnd' } as const

/** The number of frames that a link of this version sends for one message introduced with the lowest version. */
function framesOver(protocol: number): number {
  let frames = 0
  const send = (): boolean => {
    frames += 1
    return true
  }
  const about = { id: 1 as LinkId, peer: 2 as PeerId, incarnation: '', openedAt: 0, queueBytesMax: 1 }
  new Link({ send } as Partial<Connection> as Connection, { ...about, protocol }).send(MESSAGE)
  return frames
}

describe('link', () => {
  it('sends no message that the version of the link does not know', () => {
    expect([PROTOCOL_HIGHEST, PROTOCOL_LOWEST, PROTOCOL_LOWEST - 1].map(framesOver)).to.deep.equal([1, 1, 0])
  })
})
