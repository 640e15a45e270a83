import { expect } from 'chai'
import { OpenedPeer } from '../../../../lib/host/peer.ts'
import { servePeer } from '../../../../lib/thread/peer-server.ts'
import { ThreadedPeer } from '../../../../lib/thread/threaded-peer.ts'
import { causesIn, figure } from '../../../support/peers/metric-samples.ts'
import { TwoThreads } from '../../thread/two-threads.ts'

describe('the metrics of a peer whose thread is silent', () => {
  it('O1: report that after 5 s, without a call that blocks the application', async () => {
    const two = await TwoThreads.open()
    const { mailbox, options, clock } = two
    const ended = servePeer(two.peerMailbox, two.peer, options).then(() => ({}))
    let blockingCalls = 0
    const ask = () => {
      blockingCalls++
      throw new Error('no answer')
    }
    const peer = await two.run(
      new Promise<OpenedPeer>(resolve =>
        mailbox.on({
          opened: opened => {
            const threaded = new ThreadedPeer({ mailbox, ask, ended }, opened, {
              ...options,
              clock,
              loggerFailure() {},
            })
            resolve(new OpenedPeer(threaded, options))
          },
        }),
      ),
    )
    const asked = peer.metrics()
    // Only the application's thread runs.
    await clock.advance(5000)
    const metrics = await asked
    expect([causesIn(metrics), figure(metrics, 'vivarium_healthy'), blockingCalls]).to.deep.equal([
      ['thread-silent'],
      0,
      0,
    ])
    await two.run(peer.close())
  })
})
