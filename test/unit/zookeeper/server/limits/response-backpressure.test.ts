import { expect } from 'chai'
import { OpCode } from '../../../../../lib/zookeeper/jute/op-codes.ts'
import { ResponseBackpressure } from '../../../../../lib/zookeeper/server/limits/response-backpressure.ts'
import type { WireRequest } from '../../../../../lib/zookeeper/server/wire-frames.ts'

const NOT_COUNTED = { reserve: () => {}, free: () => {} }
const KIB = 1024
const held = (xid: number, bytes = 10, opCode: number = OpCode.exists) => ({
  request: { xid, opCode } as WireRequest,
  bytes,
})

describe('the room for answers', () => {
  /** How many of 1000 requests may be in flight at once. */
  const admitted = (room: ResponseBackpressure, unsent = 0, opCode: number = OpCode.exists): number => {
    for (let n = 0; n < 1000; n++) room.add(held(n, 10, opCode))
    let count = 0
    while (room.next(count, unsent) !== undefined) count++
    for (const _ of room.drain());
    return count
  }

  it('admits few requests at first, any number after small responses, and few again after a large one', () => {
    const room = new ResponseBackpressure(16 * KIB * KIB, NOT_COUNTED)
    expect(admitted(room)).to.equal(16)
    for (let n = 0; n < 16; n++) room.answered(OpCode.exists, 100)
    expect(admitted(room)).to.equal(1000)
    room.answered(OpCode.exists, 4 * KIB * KIB)
    expect(admitted(room)).to.equal(4)
    expect(admitted(room, 5 * KIB * KIB)).to.equal(2)
  })

  it('admits few reads that can have a large response, and a multiRead alone, whatever came before', () => {
    for (const [opCode, expected] of [
      [OpCode.getData, 64],
      [OpCode.getChildren, 64],
      [OpCode.multiRead, 1],
    ] as const) {
      const room = new ResponseBackpressure(16 * KIB * KIB, NOT_COUNTED)
      for (let n = 0; n < 16; n++) room.answered(OpCode.exists, 100)
      expect(admitted(room, 0, opCode)).to.equal(expected)
    }
  })

  it('is free again when a large read is answered', () => {
    const room = new ResponseBackpressure(16 * KIB * KIB, NOT_COUNTED)
    for (let n = 0; n < 2; n++) room.add(held(n, 10, OpCode.multiRead))
    expect(room.next(0, 0)?.request.xid).to.equal(0)
    expect(room.next(1, 0)).to.equal(undefined)
    room.answered(OpCode.multiRead, 100)
    expect(room.next(0, 0)?.request.xid).to.equal(1)
  })

  it('always admits one request when nothing is unsent, however large its response may be', () => {
    const room = new ResponseBackpressure(KIB, NOT_COUNTED)
    expect([admitted(room), admitted(room, 1)]).to.deep.equal([1, 0])
  })

  it('keeps the order, and counts the held requests', () => {
    const room = new ResponseBackpressure(KIB, NOT_COUNTED)
    for (const xid of [1, 2, 3]) room.add(held(xid, 100))
    expect(room.next(0, 0)?.request.xid).to.equal(1)
    expect([room.count, room.bytes]).to.deep.equal([2, 200])
    expect([...room.drain()].map(({ request }) => request.xid)).to.deep.equal([2, 3])
    expect([room.count, room.bytes, room.next(0, 0)]).to.deep.equal([0, 0, undefined])
  })
})
