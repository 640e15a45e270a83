import { expect } from 'chai'
import { UnidentifiedPeers } from '../../../../lib/host/links/link-maker.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'
import { silentLogger } from '../../../../lib/platform/logger.ts'
import { VirtualClock } from '../../../support/virtual-clock.ts'

describe('refused strangers', () => {
  const clock = new VirtualClock()
  const reported: string[] = []
  let awakeMs = Number.POSITIVE_INFINITY
  const unidentified = new UnidentifiedPeers({
    clock,
    logger: {
      ...silentLogger,
      warn: (message, { why } = {}) => reported.push(`warn ${message} ${why}`),
      debug: (message, { why } = {}) => reported.push(`debug ${message} ${why}`),
    },
    awakeMs: () => awakeMs,
    awaited: () => [
      { peer: 2 as PeerId, host: 'two' },
      { peer: 3 as PeerId, host: 'three' },
    ],
    recordError: (peer, { text }, level) => reported.push(`${level} ${peer}: ${text}`),
  })
  const refused = (names: readonly string[], message: string) => {
    reported.length = 0
    unidentified.refused('10.0.0.9', names, { code: 'HANDSHAKE_REFUSED', message })
    return reported.join()
  }

  it('become the last error of the member that they name, with one warning a minute', () => {
    expect(refused(['two', 'elsewhere'], 'one')).to.equal('warn 2: HANDSHAKE_REFUSED: one')
    expect(refused(['two'], 'another')).to.equal('debug 2: HANDSHAKE_REFUSED: another')
    expect(refused(['three'], 'one')).to.equal('warn 3: HANDSHAKE_REFUSED: one')
    clock.advanceSync(60_000)
    expect(refused(['two'], 'later')).to.equal('warn 2: HANDSHAKE_REFUSED: later')
  })

  it('that name no member are warned of once for each code', () => {
    expect(refused([], 'one')).to.equal('warn a connection was refused HANDSHAKE_REFUSED: one')
    expect(refused(['four'], 'two')).to.equal('debug a connection was refused HANDSHAKE_REFUSED: two')
  })

  it('with alternating codes are warned of once for each', () => {
    reported.length = 0
    for (const code of ['ENSEMBLE_MISMATCH', 'DUPLICATE_PEER', 'ENSEMBLE_MISMATCH', 'DUPLICATE_PEER'] as const)
      unidentified.refused('10.0.0.9', [], { code, message: 'no' })
    expect(reported.map(line => line.split(' ')[0])).to.deep.equal(['warn', 'warn', 'debug', 'debug'])
  })

  it('that only close get no warning right after a stall of this peer', () => {
    clock.advanceSync(60_000)
    reported.length = 0
    const closed = { code: 'TRANSPORT_FAILED', message: 'closed' } as const
    awakeMs = 100
    unidentified.refused('10.0.0.9', [], closed)
    unidentified.refused('10.0.0.9', [], { code: 'ENSEMBLE_MISMATCH', message: 'no' })
    awakeMs = 5000
    unidentified.refused('10.0.0.9', [], closed)
    expect(reported.map(line => line.split(' ')[0])).to.deep.equal(['debug', 'warn', 'warn'])
  })
})
