import { expect } from 'chai'
import { World } from './world.ts'

describe('a simulated peer', () => {
  const world = () => {
    const one = new World({
      seed: 1,
      voters: 1,
      observers: 0,
      checkpointEntries: 10,
      entriesKept: 10,
      networkMs: 1,
      diskMs: 1,
    })
    const peer = one.peers.values().next().value!
    peer.start()
    one.run(1000)
    return { one, peer }
  }

  it('is behind while its alarm is late, also when timers are punctual again since it was set', () => {
    const { one, peer } = world()
    peer.clock.timersEveryMs = 5000
    one.run(1500)
    peer.clock.timersEveryMs = 0
    expect(peer.isBehind).to.equal(true)
    one.run(5100)
    one.run(6000, () => !peer.isBehind)
    expect(peer.isBehind).to.equal(false)
  })

  it('is behind while it is stalled', () => {
    const { peer } = world()
    peer.pause()
    expect(peer.isBehind).to.equal(true)
  })
})
