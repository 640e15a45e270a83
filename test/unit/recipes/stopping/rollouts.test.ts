/** Rollouts on virtual time. test/integration/integrations/rollouts.test.ts has them with real processes. */
import { expect } from 'chai'
import { json } from '../../../../lib/index.ts'
import { type Lease, Queue, Schedule } from '../../../../lib/recipes/index.ts'
import { openEnsemble } from '../../../../lib/testing/index.ts'
import { SeededRandom } from '../../../../lib/testing/seeded-random.ts'

describe('ten rollouts of three instances', () => {
  it('K30, K31: repeat no item and no run of up to 3 s', async function () {
    this.timeout(120_000)
    await using ensemble = await openEnsemble(3, { seed: 1 })
    const random = new SeededRandom(1, 'durations')
    const [begun, ended]: [string[], string[]] = [[], []]
    let finishedInStops = 0

    async function boot(id: number) {
      const zk = await ensemble.client(id, { codec: json, onExpiry: 'renew' })
      const job = async (name: string, { signal }: Pick<Lease, 'signal'>): Promise<void> => {
        begun.push(name)
        await new Promise<void>((resolve, reject) => {
          ensemble.clock.schedule(random.between(100, 3000), resolve)
          signal.addEventListener('abort', () => reject(signal.reason))
        })
        ended.push(name)
        if (zk.signal.aborted) finishedInStops++
      }
      const queue = new Queue(zk, '/items')
      await queue.putAll(Array.from({ length: 8 }, () => 0))
      const schedule = await Schedule.open(zk, '/runs', '* * * * * *')
      const working = Promise.all([
        queue.work(({ id, lease }) => job(id, lease), { signal: zk.signal, concurrency: 2 }),
        schedule.run(({ due, lease }) => job(due.toISOString(), lease), { signal: zk.signal }),
      ])
      return { stop: () => ensemble.run(Promise.all([ensemble.peers.get(id)!.close(), working])) }
    }

    const instances = [await boot(1), await boot(2), await boot(3)]
    for (let restarts = 0; restarts < 30; restarts++) {
      const at = restarts % 3
      await ensemble.advance(300)
      await instances[at]!.stop()
      await ensemble.restart(at + 1)
      instances[at] = await boot(at + 1)
    }
    for (const { stop } of instances.slice(0, 2)) await stop()
    expect(begun).to.deep.equal([...new Set(begun)])
    expect(begun.length - ended.length).to.be.at.most(3)
    expect(finishedInStops).to.be.above(30)
    await instances[2]!.stop()
  })
})
