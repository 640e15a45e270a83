/** Checks of dialling and listening. */
import assert from 'node:assert/strict'
import type { CheckGroup } from './check.ts'
import { rejects, type TransportBench } from './transport-bench.ts'
import { until } from './until.ts'

const ACCEPT_NONE = () => undefined
const OTHER_ADDRESSES = ['', 'carrier-pigeon://here', 'tcp://', 'tcp://127.0.0.1:notaport', 'ipc://', 'memory://']

export const dialling: CheckGroup<TransportBench> = {
  async 'rejects with TRANSPORT_FAILED where no peer listens'(bench) {
    await rejects(bench.dial(bench.fixture.unusedAddress()), 'TRANSPORT_FAILED')
  },

  async 'rejects with TRANSPORT_FAILED for an address of another kind'(bench) {
    for (const address of OTHER_ADDRESSES) await rejects(bench.dial(address), 'TRANSPORT_FAILED')
  },

  async 'rejects with ABORTED if the signal fires before or meanwhile'(bench) {
    const { transport } = await bench.listening()
    const dialler = bench.create()
    await rejects(dialler.dial(transport.address, { signal: AbortSignal.abort() }), 'ABORTED')
    const abort = new AbortController()
    const dialled = dialler.dial(transport.address, { signal: abort.signal })
    abort.abort()
    await rejects(dialled, 'ABORTED')
  },

  async 'is not undone by a signal that fires afterwards'(bench) {
    const { transport, accepted } = await bench.listening()
    const abort = new AbortController()
    const near = await bench.dial(transport.address, bench.create(), abort.signal)
    abort.abort()
    near.send('still here')
    const far = await accepted.next()
    await far.hasFrames(1)
  },

  async 'rejects with TRANSPORT_FAILED if its transport closes meanwhile, or has closed before'(bench) {
    const { transport } = await bench.listening()
    const dialler = bench.create()
    const dialled = bench.dial(transport.address, dialler)
    const closed = dialler.close()
    await rejects(dialled, 'TRANSPORT_FAILED')
    await closed
    await rejects(bench.dial(transport.address, dialler), 'TRANSPORT_FAILED')
  },

  async 'names the other side'(bench) {
    const { near, far } = await bench.pair()
    for (const { connection } of [near, far]) {
      assert.equal(typeof connection.remote, 'string')
      assert.notEqual(connection.remote, '')
    }
  },

  async 'works many times, ten at once, and leaves no connection behind'(bench) {
    const { connections = 1_000 } = bench.fixture
    const { transport, accepted } = await bench.listening()
    accepted.onEach = far => {
      far.onFrame = bytes => far.connection.send([bytes])
    }
    const dialler = bench.create()
    const visit = async (text: string) => {
      const near = await bench.dial(transport.address, dialler)
      near.send(text)
      await near.hasFrames(1)
      assert.deepEqual(near.texts(), [text])
      near.connection.close()
      await near.hasClosed()
    }
    for (let made = 0; made < connections; made += 10) {
      await Promise.all(Array.from({ length: Math.min(10, connections - made) }, (_, i) => visit(`${made + i}`)))
    }
    assert.equal(accepted.all.length, connections)
    await Promise.all(accepted.all.map(far => far.hasClosed()))
  },
}

export const listening: CheckGroup<TransportBench> = {
  async 'rejects with PORT_IN_USE where another transport listens, which goes on'(bench) {
    const { transport, accepted } = await bench.listening()
    await rejects(bench.createAt(transport.address).listen(ACCEPT_NONE), 'PORT_IN_USE')
    const near = await bench.dial(transport.address)
    near.send('hello')
    // The second transport may have connected to find out whether a peer listens.
    await until('the first transport receives a frame', () => accepted.all.some(far => far.texts().includes('hello')))
  },

  async 'rejects a second time with BAD_OPTIONS, and after close with TRANSPORT_FAILED'(bench) {
    const { transport } = await bench.listening()
    await rejects(transport.listen(ACCEPT_NONE), 'BAD_OPTIONS')
    await transport.close()
    await rejects(transport.listen(ACCEPT_NONE), 'TRANSPORT_FAILED')
  },

  async 'frees the address when the transport closes'(bench) {
    const { transport } = await bench.listening()
    const next = bench.createAt(transport.address)
    await transport.close()
    await rejects(bench.dial(next.address), 'TRANSPORT_FAILED')
    await next.listen(ACCEPT_NONE)
  },
}

export const understanding: CheckGroup<TransportBench> = {
  async 'addresses of its own kind, and no others'(bench) {
    const { transport } = await bench.listening()
    assert.equal(transport.understands(transport.address), true)
    assert.equal(transport.understands(bench.fixture.unusedAddress()), true)
    for (const other of ['', 'nothing', 'other://127.0.0.1:2888', 'other:///path']) {
      assert.equal(transport.understands(other), false, `understands('${other}')`)
    }
  },
}
