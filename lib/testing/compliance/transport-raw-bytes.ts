/** Checks how a transport over byte streams handles bytes that no peer would send (E8). */
import assert from 'node:assert/strict'
import type { Duplex } from 'node:stream'
import { frameHeader } from '../../platform/transport/frame.ts'
import { FIRST_FRAME_BYTES_MAX, FRAME_BYTES_MAX, type Transport } from '../../platform/transport/transport.ts'
import type { CheckGroup } from './check.ts'
import { type Accepted, expectCode, type TransportBench } from './transport-bench.ts'
import { turns, until } from './until.ts'

export const rawBytes: CheckGroup<TransportBench> = {
  async 'make the same frames wherever they are split'(bench) {
    const { socket, far } = await rawPair(bench)
    const bytes = Buffer.concat([framed('first'), framed(''), framed('second'), framed('third')])
    let expected = 0
    const arrived = async () => {
      expected += 4
      await far.hasFrames(expected)
      assert.deepEqual(far.texts().slice(-4), ['first', '', 'second', 'third'])
    }
    for (let split = 0; split <= bytes.length; split++) {
      socket.write(bytes.subarray(0, split))
      await turns(1)
      socket.write(bytes.subarray(split))
      await arrived()
    }
    for (const byte of bytes) {
      socket.write(Buffer.of(byte))
      await turns(1)
    }
    await arrived()
    socket.destroy()
  },

  async 'that are no frame close their own connection only (E8)'(bench) {
    for (const length of [-1, -(2 ** 31), 2 ** 31 - 1, FRAME_BYTES_MAX + 1]) {
      const { socket, far, transport, accepted } = await rawPair(bench)
      const stillWorks = await bystander(bench, transport, accepted)
      socket.write(Buffer.concat([framed('well'), frameHeader(length), Buffer.from('rest')]))
      await far.hasClosed()
      assert.deepEqual(far.texts(), ['well'])
      expectCode(far.closings[0], 'PROTOCOL_ERROR')
      await stillWorks()
      socket.destroy()
    }
  },

  async 'may be 4 KiB for a first frame, and no more'(bench) {
    const { socket, far, transport, accepted } = await rawPair(bench)
    const stillWorks = await bystander(bench, transport, accepted)
    socket.write(frameHeader(FIRST_FRAME_BYTES_MAX + 1))
    await far.hasClosed()
    expectCode(far.closings[0], 'PROTOCOL_ERROR')
    await stillWorks()
    socket.destroy()

    const again = await rawPair(bench)
    for (const length of [FIRST_FRAME_BYTES_MAX, FIRST_FRAME_BYTES_MAX + 1]) {
      again.socket.write(Buffer.concat([frameHeader(length), new Uint8Array(length)]))
    }
    await again.far.hasFrames(2)
    again.socket.destroy()
  },

  async 'that stop within a frame are a closed connection, not a frame'(bench) {
    const { socket, far } = await rawPair(bench)
    socket.end(Buffer.concat([framed('whole'), frameHeader(10), Buffer.from('half')]))
    await far.hasClosed()
    assert.deepEqual(far.texts(), ['whole'])
    expectCode(far.closings[0], 'TRANSPORT_FAILED')
  },

  async 'are not waited for by close'(bench) {
    const { socket, far, transport } = await rawPair(bench)
    await transport.close()
    await far.hasClosed()
    socket.destroy()
  },

  async 'may be missing on at most a hundred connections'(bench) {
    const { transport, accepted } = await bench.listening()
    const sockets: Duplex[] = []
    let refused = 0
    for (let i = 0; i < 120; i++) {
      const socket = await bench.fixture.connectRaw!(transport.address).catch(() => undefined)
      if (socket === undefined) refused++
      else {
        socket.on('error', () => undefined)
        socket.once('close', () => refused++)
        socket.resume()
        sockets.push(socket)
      }
    }
    await until('twenty connections were refused', () => refused === 20)
    assert.equal(accepted.all.length, 100)
    for (const socket of sockets) socket.destroy()
    await Promise.all(accepted.all.map(far => far.hasClosed()))
    const near = await bench.dial(transport.address)
    near.send('room again')
    await until('a connection is accepted again', () => accepted.all.length === 101)
    await accepted.all[100]!.hasFrames(1)
  },
}

async function rawPair(bench: TransportBench) {
  const { transport, accepted } = await bench.listening()
  const socket = await bench.fixture.connectRaw!(transport.address)
  return { socket, far: await accepted.next(), transport, accepted }
}

/** A second, correct connection to the same listener. Resolves with a function that checks whether it still works. */
async function bystander(bench: TransportBench, transport: Transport, accepted: Accepted) {
  const near = await bench.dial(transport.address)
  const far = await accepted.next()
  return async () => {
    const seen = far.frames.length
    near.send('still here')
    await far.hasFrames(seen + 1)
  }
}

function framed(text: string): Buffer {
  const bytes = Buffer.from(text)
  return Buffer.concat([frameHeader(bytes.length), bytes])
}
