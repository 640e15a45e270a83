import { expect } from 'chai'
import { type Logger, Peer } from '../../../../lib/index.ts'
import { blockingCause, warningCause } from '../../../../lib/model/health-causes.ts'

describe('health()', () => {
  it('has no reason while a lone peer serves, and says why it does not after close()', async () => {
    const peer = await Peer.open({ id: 1, dataDir: ':memory:' })
    await peer.serving()
    expect(peer.health()).to.deep.equal({
      ok: true,
      reasons: [],
      causes: [],
      safeToStop: false,
      whyNotSafeToStop: 'the other voters are no quorum without this one',
    })
    await peer.close()
    expect(peer.health()).to.deep.equal({
      ok: false,
      safeToStop: true,
      reasons: ['the peer is closed'],
      causes: [blockingCause('not-running', 'the peer is closed')],
    })
  })

  it('stays ok with a warning: a logger that throws', async () => {
    const fail = () => {
      throw new Error('no room for logs')
    }
    const logger: Logger = { debug: fail, info: fail, warn: fail, error: fail }
    const peer = await Peer.open({ id: 1, dataDir: ':memory:', logger })
    try {
      await peer.serving()
      expect(peer.health()).to.deep.include({
        ok: true,
        reasons: ['the logger threw: Error: no room for logs'],
        causes: [warningCause('logger-failed', 'the logger threw: Error: no room for logs')],
      })
    } finally {
      await peer.close()
    }
  })
})
