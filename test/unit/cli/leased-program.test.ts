import { expect } from 'chai'
import { warningOf } from '../../../lib/cli/commands/znodes/leased-program.ts'
import { VirtualClock } from '../../support/virtual-clock.ts'

describe('the lease of a program', () => {
  it('warns a grace period before the lease runs out, and not while it is renewed', async () => {
    const clock = new VirtualClock()
    const session = { id: 1n, timeoutMs: 10_000, heldUntil: clock.now() + 10_000, onEnd: () => () => undefined }
    const warning = warningOf({ path: '/a', signal: new AbortController().signal }, { clock, session }, 1000)
    session.heldUntil += 5000
    await clock.advance(13_999)
    expect(warning.aborted).to.equal(false)
    await clock.advance(1)
    expect(warning.reason).to.include({ code: 'LEASE_LOST' })
  })
})
