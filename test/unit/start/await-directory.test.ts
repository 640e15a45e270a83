/** The wait of `Peer.open` for its directory in a reload by PM2. */
import { expect } from 'chai'
import { awaitDirectory, pm2Of } from '../../../lib/start/pm2.ts'
import { settled, VirtualClock } from '../../support/virtual-clock.ts'

describe('the wait for a directory that the former process keeps', () => {
  const pm2 = pm2Of({ pm_id: '0', restart_time: '1' })!

  async function begin() {
    const [clock, stop] = [new VirtualClock(), new AbortController()]
    const events: unknown[] = []
    const options = { id: 1, dataDir: 'data', signal: stop.signal }
    const isHeld = async () => true
    awaitDirectory(options, isHeld, cause => events.push(cause?.code), pm2, clock).then(
      () => events.push('ended'),
      error => events.push(error.code, error.cause),
    )
    await settled()
    return { clock, stop, events }
  }

  it("ends after PM2's timeouts, so that the open reports the lock", async () => {
    const { clock, events } = await begin()
    await clock.advance(pm2.takeoverMs - 100)
    expect(events).to.eql(['not-running'])
    await clock.advance(200)
    expect(events).to.eql(['not-running', undefined, 'ended'])
  })

  it('rejects at once when its signal aborts, and leaves no timer', async () => {
    const { clock, stop, events } = await begin()
    stop.abort('stopped')
    await settled()
    expect([events, clock.pending]).to.eql([['not-running', 'ABORTED', 'stopped'], 0])
  })
})
