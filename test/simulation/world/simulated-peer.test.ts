import { expect } from 'chai'
import type { Effect } from '../../../lib/core/effect.ts'
import { World } from './world.ts'

describe('a simulated peer', () => {
  it('performs all effects of a step before it learns that it has closed a link, as the host does', () => {
    const sizes = { voters: 3, observers: 0, checkpointEntries: 100, entriesKept: 100 }
    const world = new World({ seed: 1, ...sizes, networkMs: 1, diskMs: 1 })
    for (const peer of world.peers.values()) peer.start()
    world.run(2000)
    const follower = world.livePeers.find(({ core }) => core!.status.role === 'following')!
    const [decided, performed]: [Effect[], Effect[]] = [[], []]
    const nested: string[] = []
    world.observe({
      stepped(peer, input, _now, effects) {
        if (peer !== follower) return
        if (performed.length < decided.length) nested.push(input.kind)
        decided.push(...effects)
      },
      performed(peer, effect) {
        if (peer === follower) performed.push(effect)
      },
    })

    for (const peer of world.livePeers) if (peer !== follower) peer.pause()
    world.run(7000)

    expect(performed.map(({ kind }) => kind)).to.include('disconnect')
    expect(nested).to.deep.equal([])
    expect(performed).to.have.ordered.members(decided)
  })
})
