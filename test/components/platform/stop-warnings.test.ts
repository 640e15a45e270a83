/** A stop says what it cuts off, and what holds it up. */
import { EventEmitter, once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect } from 'chai'
import { ZooKeeperError } from '../../../lib/model/errors.ts'
import { Shutdown, systemShutdownRuntime } from '../../../lib/platform/shutdown.ts'
import { StopParts } from '../../../lib/platform/stopping/stop-parts.ts'

describe('the warnings of a stop', () => {
  const reason = new ZooKeeperError('ABORTED', 'a signal')
  let shutdown: Shutdown
  let warnings: string[]
  const nextTurn = () => new Promise(resolve => setImmediate(resolve))
  /** Every limit passes in the next turn of the event loop. */
  const schedule = (_: number, callback: () => void) => {
    const timer = setImmediate(callback)
    return () => clearImmediate(timer)
  }
  beforeEach(() => {
    warnings = []
    const runtime = { ...systemShutdownRuntime, signals: new EventEmitter(), schedule }
    const warn = (message: string) => void warnings.push(message)
    shutdown = new Shutdown(() => shutdown.finishWork(), undefined, runtime, { warn })
  })
  afterEach(() => shutdown.end())

  for (const isStuck of [true, false])
    it(isStuck ? 'name stuck work and onRelease' : 'are absent if all ends in time', async () => {
      const work = { timeout: 5000 }
      shutdown.enter(work)
      shutdown.parts = new StopParts()
      shutdown.parts.add({ afterWork: async () => isStuck && new Promise(() => {}) })
      shutdown.begin(reason)
      if (!isStuck) void shutdown.leave(work)
      await shutdown.ended
      await nextTurn()
      const named = warnings.map(each => /untilShutdown|onRelease/.exec(each)?.[0])
      expect(named).to.deep.equal(isStuck ? ['untilShutdown', 'onRelease'] : [])
    })

  it('name an open response for which a framework waits', async () => {
    shutdown.adopt()
    const server = createServer((_, response) => response.flushHeaders())
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const stream = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
    await shutdown.hold(reason)
    await nextTurn()
    await stream.body!.cancel()
    server.close().closeAllConnections()
    expect(warnings.join()).to.include('open HTTP responses')
  })
})
