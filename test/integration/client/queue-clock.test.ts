import { expect } from 'chai'
import { text } from '../../../lib/index.js'
import { Queue } from '../../../lib/recipes/index.js'
import { World } from '../members/movable-peers.js'

const DELAY_MS = 600_000

describe('a queue whose leader has its clock set forward', () => {
  it('K5: delivers an item soon that is due by that clock', async () => {
    const world = new World()
    const all = await world.three()
    const queue = new Queue(await world.of(all[0]!.peer.client({ codec: text })), '/queue')
    await world.of(queue.put('delayed', { delay: DELAY_MS }))
    const taken: unknown[] = []
    void queue.take().then(({ value }) => taken.push(value))
    await world.pass(30_000)
    expect(taken).to.deep.equal([])
    for (const { process } of all) process.stepWall(DELAY_MS)
    await world.pass(11_000)
    expect(taken).to.deep.equal(['delayed'])
  })
})
