/** L19 for clients of the store, whose ephemeral znodes would wait for a write of the record. */
import { expect } from 'chai'
import { json } from '../../../../../lib/client/values/codec.ts'
import { type Story, storeRun } from '../store-run.ts'
import { storeFaults } from '../virtual-store.ts'
import { StoreClient } from './store-client.ts'

const story: Story = {
  name: 'L19: clients of the store get their turns beside the leader, also while the store is down',
  setting: { durable: false },
  async play(fleet) {
    await fleet.begin(3)
    await fleet.settle('L19')
    const workers = ['one', 'two'].map(name =>
      new StoreClient(fleet, name).open<number>({ codec: json, durable: false }),
    )
    const clients = [fleet.leader.zk!.withCodec<number>(json), ...(await Promise.all(workers))]
    await clients[0]!.create('/sold', 0)
    await fleet.pass(100)
    fleet.failStore(storeFaults.down)
    const done = clients.map(() => 0)
    let total = 0
    await Promise.all(
      clients.map(async (zk, at) => {
        for (; total < 90; total++, done[at]!++) await zk.update('/sold', sold => sold! + 1)
      }),
    )
    expect((Math.min(...done) * clients.length) / total, `shares of ${done}`).to.be.at.least(0.3)
    expect((await clients[0]!.get('/sold', { fresh: true })).value).to.equal(total)
  },
}

describe('a znode that the instances of a fleet share', function () {
  this.timeout(60_000)
  it(story.name, async () => expect((await storeRun(story, 1)).violation?.message).to.equal(undefined))
})
