/** Checks of the end of a connection, and of a transport. */
import assert from 'node:assert/strict'
import { frameHeader } from '../../platform/transport/frame.ts'
import type { CheckGroup } from './check.ts'
import { expectCode, patterned, type TransportBench } from './transport-bench.ts'
import { turns, until } from './until.ts'

export const ends: CheckGroup<TransportBench> = {
  async 'by close lets earlier frames leave, and is told to both sides once'(bench) {
    const { near, far } = await bench.pair()
    const count = 2_000
    for (let i = 0; i < count; i++) near.connection.send([patterned(200, i)])
    near.connection.close()
    near.connection.close()
    near.connection.send([Buffer.from('after the end')])
    await Promise.all([far.hasClosed(), near.hasClosed()])
    assert.equal(far.frames.length, count)
    assert.equal(near.closings[0], undefined, 'this side closed')
    expectCode(far.closings[0], 'TRANSPORT_FAILED')
    near.connection.close()
    near.connection.destroy()
    far.connection.destroy()
    await turns(20)
    assert.deepEqual([near.closings.length, far.closings.length], [1, 1])
  },

  async 'by destroy is told to both sides once, and loses no frame but the last ones'(bench) {
    const { near, far } = await bench.pair()
    for (let i = 0; i < 500; i++) near.connection.send([frameHeader(i)])
    await turns(2)
    for (let i = 500; i < 1_000; i++) near.connection.send([frameHeader(i)])
    near.connection.destroy()
    near.connection.destroy()
    await Promise.all([far.hasClosed(), near.hasClosed()])
    assert.equal(near.closings[0], undefined, 'this side closed')
    expectCode(far.closings[0], 'TRANSPORT_FAILED')
    for (const [i, frame] of far.frames.entries()) assert.equal(frame.readInt32BE(), i)
    assert.ok(far.frames.length <= 500, 'frames of the same turn are dropped')
  },

  async 'silences the side that ended, between two frames of one chunk too'(bench) {
    for (const end of ['close', 'destroy'] as const) {
      const { near, far } = await bench.pair()
      far.onFrame = () => far.connection[end]()
      for (let i = 0; i < 100; i++) near.send('x')
      await far.hasClosed()
      await near.hasClosed()
      assert.equal(far.frames.length, 1)
      assert.equal(far.closings[0], undefined)
    }
  },

  async 'is never told from within the call that causes it'(bench) {
    for (const end of ['close', 'destroy'] as const) {
      const { near, far } = await bench.pair()
      near.connection[end]()
      assert.equal(near.closings.length, 0)
      await near.hasClosed()
      await far.hasClosed()
    }
  },

  async 'by both sides at the same time is told to both'(bench) {
    const { near, far } = await bench.pair()
    near.connection.close()
    far.connection.close()
    await Promise.all([far.hasClosed(), near.hasClosed()])
  },

  async 'of a paused connection can come from its own side'(bench) {
    const { near, far } = await bench.pair()
    far.connection.pause()
    near.send('unread')
    await turns(5)
    far.connection.close()
    await Promise.all([far.hasClosed(), near.hasClosed()])
    assert.equal(far.frames.length, 0)
  },
}

export const closing: CheckGroup<TransportBench> = {
  async 'is idempotent, ends every connection and leaves no handle'(bench) {
    await turns(1) // so that the timers of the check itself are counted
    const before = handles()
    const { near, far, dialler, transport } = await bench.pair()
    await Promise.all([transport.close(), transport.close()])
    await transport.close()
    await Promise.all([far.hasClosed(), near.hasClosed()])
    await dialler.close()
    const left = () => `no more handles than the ${before} before: ${process.getActiveResourcesInfo()}`
    await until(left, () => handles() <= before)
  },

  async 'does not wait for a peer that does not read'(bench) {
    const { near, far, dialler, transport } = await bench.pair()
    far.connection.pause()
    while (near.connection.send([new Uint8Array(512 * 1024)])) await turns(1)
    await dialler.close()
    assert.deepEqual(near.closings, [undefined])
    await transport.close()
    assert.deepEqual(far.closings, [undefined])
  },

  async 'resolves for a transport that has neither listened nor dialled'(bench) {
    await bench.create().close()
  },
}

function handles(): number {
  return process.getActiveResourcesInfo().filter(kind => kind !== 'Immediate' && kind !== 'TTYWrap').length
}
