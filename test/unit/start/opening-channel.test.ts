import { expect } from 'chai'
import type { Channel } from '../../../lib/client/channel/channel.ts'
import { type CorrectedClock, correctedClock } from '../../../lib/host/clients/corrected-clock.ts'
import { systemClock } from '../../../lib/platform/clock.ts'
import { OpeningChannel } from '../../../lib/start/opening-channel.ts'

describe('the channel of a peer that is opening', () => {
  it("has a confirmed clock only once the peer's is", () => {
    const clock = systemClock()
    const channel = new OpeningChannel({ clock, dataBytesMax: 1024 }, false)
    const seen = () => (channel.clock as CorrectedClock).isWallConfirmed()
    let isConfirmed = false
    expect(seen()).to.equal(false)
    const ofPeer = correctedClock(clock, clock.wall, () => isConfirmed)
    channel.settle({ clock: ofPeer } as Pick<Channel, 'clock'> as Channel)
    expect(seen()).to.equal(false)
    isConfirmed = true
    expect(seen()).to.equal(true)
  })
})
