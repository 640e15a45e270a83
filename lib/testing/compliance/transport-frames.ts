/** Checks of frames and of back-pressure. */
import assert from 'node:assert/strict'
import { frameHeader } from '../../platform/transport/frame.ts'
import { FIRST_FRAME_BYTES_MAX, FRAME_BYTES_MAX, SEND_BYTES_MAX } from '../../platform/transport/transport.ts'
import type { CheckGroup } from './check.ts'
import { expectCode, patterned, sameBytes, type TransportBench } from './transport-bench.ts'
import { turns } from './until.ts'

const SIZES = [0, 1, 3, 4, 5, 100, 4095, 4096, 4097, 16_384, 65_535, 65_536, 65_537, 1_000_000, FRAME_BYTES_MAX]

export const frames: CheckGroup<TransportBench> = {
  async 'arrive complete and in order, both ways, of any size up to the limit'(bench) {
    const { near, far } = await bench.pair()
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      for (const [i, size] of SIZES.entries()) from.connection.send([patterned(size, i)])
      await to.hasFrames(SIZES.length)
      for (const [i, size] of SIZES.entries()) sameBytes(to.frames[i], patterned(size, i), `frame ${i}`)
    }
  },

  async 'arrive in order by the ten thousand'(bench) {
    const { near, far } = await bench.pair()
    const count = 10_000
    for (let i = 0; i < count; i++) near.connection.send([frameHeader(i), patterned(i % 97, i)])
    await far.hasFrames(count)
    for (let i = 0; i < count; i++)
      sameBytes(far.frames[i], Buffer.concat([frameHeader(i), patterned(i % 97, i)]), `frame ${i}`)
  },

  async 'consist of the parts given to send, back to back'(bench) {
    const { near, far } = await bench.pair()
    const parts = [patterned(3, 1), patterned(0, 2), patterned(20_000, 3), patterned(7, 4)]
    near.connection.send(parts)
    near.connection.send([])
    await far.hasFrames(2)
    sameBytes(far.frames[0], Buffer.concat(parts), 'the first frame')
    sameBytes(far.frames[1], Buffer.alloc(0), 'the empty frame')
  },

  async 'do not change when the sender uses its buffer again after they have left'(bench) {
    const { near, far } = await bench.pair()
    const bytes = Buffer.from('as it was')
    near.connection.send([bytes])
    await far.hasFrames(1)
    bytes.fill(0)
    near.connection.send([Buffer.from('next')])
    await far.hasFrames(2)
    assert.deepEqual(far.texts(), ['as it was', 'next'])
  },

  async 'do not reach their receiver within the call that sends them'(bench) {
    const { near, far } = await bench.pair()
    near.send('one')
    assert.equal(far.frames.length, 0)
    await far.hasFrames(1)
  },

  async 'over the limit make send throw; the first one has a smaller limit'(bench) {
    const { near } = await bench.pair()
    const tooLong = [new Uint8Array(FRAME_BYTES_MAX), new Uint8Array(1)]
    assert.throws(() => near.connection.send(tooLong), /FRAME_BYTES_MAX/)
    const { transport } = await bench.listening()
    const { connection } = await bench.dial(transport.address)
    assert.throws(() => connection.send([new Uint8Array(FIRST_FRAME_BYTES_MAX + 1)]), /FIRST_FRAME_BYTES_MAX/)
  },
}

export const backPressure: CheckGroup<TransportBench> = {
  async 'delivers nothing after the current frame until resume'(bench) {
    const { near, far } = await bench.pair()
    far.onFrame = () => far.connection.pause()
    for (const text of ['a', 'b', 'c']) near.send(text)
    await far.hasFrames(1)
    await turns(20)
    assert.deepEqual(far.texts(), ['a'])
    far.connection.resume()
    assert.deepEqual(far.texts(), ['a'], 'a frame came within the call of resume')
    await far.hasFrames(2)
    await turns(20)
    assert.deepEqual(far.texts(), ['a', 'b'])
    far.onFrame = () => undefined
    far.connection.resume()
    await far.hasFrames(3)
  },

  async 'ignores a pause that ends within the same frame'(bench) {
    const { near, far } = await bench.pair()
    far.onFrame = () => {
      far.connection.pause()
      far.connection.resume()
    }
    for (const text of ['a', 'b', 'c']) near.send(text)
    await far.hasFrames(3)
    assert.deepEqual(far.texts(), ['a', 'b', 'c'])
  },

  async 'tells the sender to wait, and when there is room again'(bench) {
    const { near, far } = await bench.pair()
    far.connection.pause()
    const block = new Uint8Array(256 * 1024)
    let sent = 0
    // The operating system's buffers absorb some blocks. They fill up during the event-loop turns in between.
    while (near.connection.bufferedBytes < 2 * 1024 * 1024) {
      near.connection.send([block])
      sent++
      await turns(1)
    }
    assert.equal(near.connection.send([block]), false)
    sent++
    await turns(50)
    assert.equal(near.drained, 0)
    far.connection.resume()
    await near.until(() => near.drained === 1)
    await far.hasFrames(sent)
    assert.equal(near.connection.bufferedBytes, 0)
    assert.equal(near.connection.send([Buffer.from('room')]), true)
    assert.equal(near.drained, 1)
  },

  async 'closes the connection of a sender that never waits, with OVERLOADED'(bench) {
    const { near, far } = await bench.pair()
    far.connection.pause()
    const block = new Uint8Array(1024 * 1024)
    for (let sent = 0; sent <= SEND_BYTES_MAX + 16 * block.length; sent += block.length) near.connection.send([block])
    await near.hasClosed()
    expectCode(near.closings[0], 'OVERLOADED')
    far.connection.destroy()
    await far.hasClosed()
  },

  async 'delivers after resume what came before the other side closed'(bench) {
    const { near, far } = await bench.pair()
    far.connection.pause()
    for (const text of ['a', 'b', 'c']) near.send(text)
    near.connection.close()
    await turns(50)
    assert.deepEqual([far.frames.length, far.closings.length], [0, 0])
    far.connection.resume()
    await far.hasClosed()
    assert.deepEqual(far.texts(), ['a', 'b', 'c'])
  },
}
