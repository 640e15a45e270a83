import type { Socket } from 'node:net'
import { expect } from 'chai'
import type { JuteWriter } from '../../../../lib/zookeeper/jute/writer.ts'
import { OutQueue } from '../../../../lib/zookeeper/server/out-queue.ts'
import { settled } from '../../../support/virtual-clock.ts'

describe('the unsent frames of a client', () => {
  /** What was sent, in order: the number in each frame, or a name. */
  let left: (number | string)[]
  let writes: number
  let queue: OutQueue

  const write = (bytes: Uint8Array): void => {
    writes++
    const view = Buffer.from(bytes)
    // Each frame is the length 4 and a number.
    for (let at = 4; at < view.length; at += 8) left.push(view.readInt32BE(at))
  }
  const frame = (number: number) => (writer: JuteWriter) => writer.int(number)

  beforeEach(() => {
    left = []
    writes = 0
    queue = new OutQueue(
      { write, destroyed: false, writableLength: 0 } as unknown as Socket,
      { afterLoop: setImmediate },
      () => {},
    )
  })

  it('are sent in one write at the end of the event-loop turn', async () => {
    queue.frame(frame(1))
    queue.frame(frame(2))
    expect(left).to.deep.equal([])
    await Promise.resolve()
    expect({ left, writes }).to.deep.equal({ left: [1, 2], writes: 1 })
  })

  it('are sent after the messages to other peers if they are events', async () => {
    // As the links do.
    setImmediate(() => left.push('commit'))
    queue.event(frame(1))
    queue.event(frame(2))
    await settled()
    expect({ left, writes }).to.deep.equal({ left: ['commit', 1, 2], writes: 1 })
  })

  it('keep their order when a response follows an event', async () => {
    queue.event(frame(1))
    queue.frame(frame(2))
    await settled()
    expect({ left, writes }).to.deep.equal({ left: [1, 2], writes: 1 })
  })
})
