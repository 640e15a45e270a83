/** The lists that release 0.6 adds for the admin page. A page may read them from a member of another release. */
import { expect } from 'chai'
import { json } from '../../../../lib/index.ts'
import { Queue } from '../../../../lib/recipes/index.ts'
import { openEnsemble } from '../../../../lib/testing/index.ts'

const whole = (...rows: unknown[]) => ({ rows, total: rows.length, partial: false })

const LISTS = {
  serviceNames: whole({ service: 'orders', hosts: whole('web-1') }),
  work: {
    ...{ queues: 1, schedules: 0, waiting: 2, running: 1, dead: 1 },
    problems: whole({ path: '/jobs', kind: 'dead-letters', count: 1 }),
  },
}

describe('the lists of the admin page', () => {
  for (const [topic, list] of Object.entries(LISTS))
    it(`have ${topic} as release 0.6 reads it`, async () => {
      await using ensemble = await openEnsemble(1, { seed: 1 })
      const zk = await ensemble.client(1, { codec: json, author: 'orders/web-1' })
      const queue = new Queue(zk, '/jobs')
      await queue.putAll([1, 2, 3, 4])
      await (await queue.take()).fail('broken')
      await queue.take()
      expect((await zk.get(`/zookeeper/vivarium-peer/inspect/${topic}`)).value).to.deep.equal(list)
    })
})
