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

  it('C33: drops an answer from the replica of a peer that it has left', async () => {
    const channel = new OpeningChannel({ clock: systemClock(), dataBytesMax: 1024 }, false)
    const answer = { zxid: { epoch: 9, counter: 1 } }
    channel.settle({ readReplica: async () => answer } as unknown as Channel)
    const read = () => channel.readReplica!({ kind: 'exists', path: '/', watch: false })
    expect(await read()).to.equal(answer)
    const late = read()
    channel.reset()
    expect(await late).to.equal(undefined)
  })
})
