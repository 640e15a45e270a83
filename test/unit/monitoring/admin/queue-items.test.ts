/** What the admin page reads about the items of a queue. browser-work.test.ts has the page itself. */
import { expect } from 'chai'
import { text } from '../../../../lib/index.ts'
import { itemsReader } from '../../../../lib/monitoring/admin/views/items-view.ts'
import { ChildNames, ChildPreviews, type TreeReads } from '../../../../lib/monitoring/admin/views/tree-reads.ts'
import { workView } from '../../../../lib/monitoring/admin/views/work-view.ts'
import { Queue } from '../../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'

const MINUTE = 60_000

describe("the admin page's items", () => {
  let ensemble: Ensemble
  let queue: Queue<string>
  let reads: TreeReads
  beforeEach(async () => {
    ensemble = await openEnsemble(1)
    queue = new Queue(await ensemble.client(1, { codec: text }), '/q')
    const zk = await ensemble.client(1)
    reads = {
      zk,
      names: new ChildNames(ensemble.clock),
      previews: new ChildPreviews(),
      now: (await zk.exists(await zk.create('/now')))!.ctime,
      list: () => expect.fail('no view of items asks the members'),
      find: async kind => ({ rows: kind === 'queues' ? ['/q'] : [], total: Number(kind === 'queues'), partial: false }),
    }
  })
  afterEach(() => ensemble.close())

  const list = (status: string, filter = '') =>
    ensemble.run(itemsReader(new URLSearchParams({ path: '/q', status, filter }), 0)(reads))
  const values = async (status: string, filter?: string) => (await list(status, filter)).rows.map(({ value }) => value)

  it('are found by key, id and value, and an item of another list is named', async () => {
    await queue.put('Ada', { key: 'a' })
    await queue.put('Bob', { key: 'k7' })
    await queue.put('Eve')
    const { id } = await queue.take()
    expect([await values('waiting', 'k7'), await values('waiting', 'eV')]).to.deep.equal([['Bob'], ['Eve']])
    expect(await values('running', id)).to.deep.equal(['Ada'])
    const { total, search } = await list('waiting', id)
    expect([total, search?.elsewhere]).to.deep.equal([0, 'running'])
  })

  it('are listed by the age of their run, and the oldest is stuck after 30 minutes', async () => {
    await queue.put('old', { priority: 200 })
    const { id } = await queue.take()
    await ensemble.advance(1000)
    await queue.put('new', { priority: 0 })
    await queue.take()
    expect(await values('running')).to.deep.equal(['old', 'new'])
    const stuckAfter = async (ms: number) =>
      (await ensemble.run(workView({ ...reads, now: reads.now + ms }))).stuck?.rows.map(item => item.id) ?? []
    expect([await stuckAfter(29 * MINUTE), await stuckAfter(31 * MINUTE)]).to.deep.equal([[], [id]])
  })
})
