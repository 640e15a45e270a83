/** The metrics of queues and schedules, as a member reports them that runs none of the work. */
import { expect } from 'chai'
import { type Client, digestOf, json, type MetricLabels, op } from '../../../lib/index.ts'
import { Queue, Schedule, type ScheduledJob, type ScheduleOptions } from '../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'

describe('the metrics of background work (O9)', function () {
  this.timeout(30_000)
  let ensemble: Ensemble
  let zk: Client<unknown>
  beforeEach(async () => {
    ensemble = await openEnsemble(3, { seed: 1 })
    zk = await ensemble.client(1, { codec: json })
  })
  afterEach(() => ensemble.close())

  /** The figures with this label, by the rest of their names. */
  async function figures(kind: 'queue' | 'schedule', label: string): Promise<Map<string, number>> {
    await ensemble.advance(50)
    const text = await ensemble.peers.get(2)!.metrics({ format: 'prometheus' })
    const lines = text.matchAll(new RegExp(`^vivarium_${kind}_(\\w+){${kind}="${label}"} (.*)`, 'gm'))
    return new Map(Array.from(lines, ([, name, value]) => [name!, Number(value)]))
  }
  /** Waiting, running, delayed and dead items, and the whole seconds of the oldest. */
  const ofQueue = async (label = '/mails') => [...(await figures('queue', label)).values()].slice(0, 5).map(Math.floor)
  const ofSchedule = async () => Object.fromEntries(await figures('schedule', '/report'))

  async function run(job: ScheduledJob, options?: ScheduleOptions): Promise<void> {
    const schedule = await Schedule.open(zk, '/report', '*/10 * * * * *', options)
    schedule.run(job).catch(() => undefined)
  }

  it('follow the items of a queue, also without a worker, and leave health alone', async () => {
    const queue = new Queue(zk, '/mails')
    expect(await ofQueue()).to.deep.equal([])
    await queue.putAll(['dead', 'running'])
    await (await queue.take()).fail('no such user')
    await queue.take()
    await ensemble.advance(10_000)
    await queue.put('waiting')
    await ensemble.advance(5000)
    await queue.put('urgent', { priority: 1 })
    expect(await ofQueue()).to.deep.equal([2, 1, 0, 1, 5])
    await zk.close()
    expect(await ofQueue()).to.deep.equal([3, 0, 0, 1, 15])
    expect(ensemble.peers.get(2)!.health()).to.deep.include({ ok: true, causes: [] })
    await (await ensemble.client(1)).delete('/mails', { recursive: true })
    expect(await ofQueue()).to.deep.equal([])
  })

  it('count a delayed item as waiting from the end of its delay, before and after a taker unlocks it', async () => {
    const queue = new Queue(zk, '/mails')
    await queue.putAll([1, 2], { delay: 20_000 })
    expect(await ofQueue()).to.deep.equal([0, 0, 2, 0, 0])
    await ensemble.advance(23_200)
    expect(await ofQueue()).to.deep.equal([2, 0, 0, 0, 3])
    await queue.take()
    expect(await ofQueue()).to.deep.equal([1, 1, 0, 0, 3])
  })

  it('name the oldest 100 queues, and add up the others', async () => {
    await new Queue(zk, '/z').put(1)
    await ensemble.advance(10)
    const parts = ['', '/entries', '/taken', '/entries/entry-100-0000000000']
    await zk.multi(Array.from({ length: 300 }, (_, index) => parts.map(part => op.create(`/q${index}${part}`))).flat())
    expect((await ofQueue('other'))[0]).to.equal(201)
    const { samples } = (await ensemble.peers.get(2)!.metrics()).vivarium_queue_waiting_items
    expect(samples)
      .to.have.length(101)
      .and.deep.include({ labels: { queue: '/z' }, value: 1 })
  })

  it('count a queue without its name, if an ACL hides it or the name is unfit for a label', async () => {
    const acl = [{ scheme: 'digest', id: digestOf('alice:secret'), perms: 31 }]
    for (const path of ['/a/q', '/b/q', '/c/q', `/${'d'.repeat(255)}`, '/e\u202e']) await new Queue(zk, path).put(1)
    expect((await ofQueue('other'))[0]).to.equal(2)
    for (const path of ['/a', '/b/q', '/c/q/entries']) await zk.setAcl(path, acl)
    expect((await ofQueue('other'))[0]).to.equal(5)
    expect(await ofQueue('/.*')).to.deep.equal([])
  })

  it('say for how long the oldest item has been running, whatever is parked', async () => {
    const queue = new Queue(zk, '/mails')
    const running = async () => Math.floor((await figures('queue', '/mails')).get('oldest_running_seconds')!)
    await queue.putAll(['dead', 'delayed', 'first', 'second'])
    await (await queue.take()).fail('no')
    await (await queue.take()).retry({ delay: 600_000 })
    await ensemble.advance(10_000)
    expect(await running()).to.equal(0)
    const first = await queue.take()
    await ensemble.advance(20_000)
    await queue.take()
    await ensemble.advance(5000)
    expect(await running()).to.equal(25)
    await first.done()
    expect(await running()).to.equal(5)
  })

  describe('of the takers of an instance', () => {
    /** Done, failed, all deliveries, and their whole seconds. */
    async function counts(label: string, id = 1): Promise<number[]> {
      await ensemble.advance(50)
      const metrics = await ensemble.peers.get(id)!.metrics()
      const own = <Sample extends { labels: MetricLabels }>({ samples }: { samples: readonly Sample[] }) =>
        samples.filter(({ labels: { queue } }) => queue === label)
      const totals = [metrics.vivarium_queue_done_total, metrics.vivarium_queue_failed_total].flatMap(own)
      const runs = own(metrics.vivarium_queue_run_duration_seconds)
      return [...totals.map(({ value }) => value), ...runs.flatMap(({ count, sum }) => [count, Math.floor(sum)])]
    }

    it('count each delivery by its end, and begin at 0', async () => {
      await zk.create('/shop')
      const queue = new Queue(zk.chroot('/shop'), '/mails', { backoff: 0 })
      const taking = queue.take()
      expect(await counts('/shop/mails')).to.deep.equal([0, 0, 0, 0])
      await queue.put('old', { key: 'a' })
      await (await taking).postpone(0)
      await (await queue.take()).retry({ delay: 1 })
      await (await queue.take()).lease.release()
      await (await queue.take()).done([op.delete('/missing')]).catch(() => undefined)
      const slow = await queue.take()
      await queue.put('new', { key: 'a' })
      await ensemble.advance(90_000)
      await slow.done()
      await (await queue.take()).fail('no')
      expect([await counts('/shop/mails'), await counts('/shop/mails', 2)]).to.deep.equal([[1, 4, 6, 90], []])
      const { buckets } = (await ensemble.peers.get(1)!.metrics()).vivarium_queue_run_duration_seconds.samples[0]!
      expect(buckets).to.deep.include.members([
        { le: 60, count: 5 },
        { le: 300, count: 6 },
      ])
    })

    it('do not name a queue that an ACL hides, and move no count between labels', async () => {
      const queue = new Queue(zk, '/mails')
      await queue.putAll([1, 2, 3])
      for (const _ of [1, 2]) await (await queue.take()).done()
      expect(await counts('/mails')).to.deep.equal([2, 0, 2, 0])
      await zk.setAcl('/mails', [{ scheme: 'digest', id: digestOf('alice:secret'), perms: 31 }])
      await (await queue.take()).done()
      expect([await counts('/mails'), await counts('other')]).to.deep.equal([[], [1, 0, 1, 0]])
    })
  })

  it('say for how long a queue has been paused', async () => {
    const queue = new Queue(zk, '/mails')
    const paused = async () => (await ensemble.peers.get(1)!.metrics()).vivarium_queue_paused_seconds.samples[0]!.value
    await queue.put(1)
    expect(await paused()).to.equal(0)
    await queue.pause()
    await ensemble.advance(90_000)
    expect(await paused()).to.be.within(90, 91)
    await queue.resume()
    expect(await paused()).to.equal(0)
  })

  it("keep their labels beside an application's labels of the same names", async () => {
    await new Queue(zk, '/mails').put(1)
    const metrics = await ensemble.peers.get(1)!.metrics({ labels: { queue: 'a', schedule: 'b' } })
    expect(metrics.vivarium_queue_dead_items.samples[0]!.labels).to.deep.equal({ queue: '/mails', schedule: 'b' })
  })

  it('are absent at a member that is cut off, and current when it is back', async () => {
    const queue = new Queue(zk, '/mails')
    await queue.put(1)
    await ofQueue()
    ensemble.partition([[2], [1, 3]])
    await ensemble.until(() => !ensemble.peers.get(2)!.status.serving)
    await queue.put(2)
    expect(await ofQueue()).to.deep.equal([])
    ensemble.heal()
    await ensemble.until(() => ensemble.peers.get(2)!.status.serving)
    expect((await ofQueue())[0]).to.equal(2)
  })

  it('count the failures of a schedule, and keep them and its last success when its process is gone', async () => {
    const dues: number[] = []
    await run(({ due }) => {
      if (dues.push(due.getTime() / 1000) !== 2) throw new Error('502')
    })
    await ensemble.until(() => dues.length === 1)
    expect(await ofSchedule()).to.include({ failures_total: 1, last_success_timestamp_seconds: 0, processes: 1 })
    await ensemble.until(() => dues.length === 2)
    expect(await ofSchedule()).to.include({ failures_total: 1, consecutive_failures: 0, overdue_seconds: 0 })
    await ensemble.until(() => dues.length === 4)
    await ensemble.advance(100)
    await zk.close()
    await ensemble.advance(30_000)
    const left = await figures('schedule', '/report')
    expect(Object.fromEntries(left)).to.include({ failures_total: 3, consecutive_failures: 2, processes: 0 })
    expect(left.get('last_success_timestamp_seconds')).to.be.closeTo(dues[1]!, 1)
    expect(left.get('overdue_seconds')).to.be.closeTo(20, 1)
  })

  it('show a job that hangs as overdue, but not the runs that waitForCompletion has skipped', async () => {
    let end: ((result?: unknown) => void) | undefined
    await run(() => new Promise(resolve => (end = resolve)), { waitForCompletion: true })
    await ensemble.until(() => end !== undefined)
    await ensemble.advance(25_000)
    expect((await figures('schedule', '/report')).get('overdue_seconds')).to.be.closeTo(15, 1)
    end!()
    expect(await ofSchedule()).to.include({ overdue_seconds: 0, failures_total: 0 })
  })

  it('take any data as the state of a schedule', async () => {
    await zk.create('/report/state', { cron: 1 }, { parents: true })
    expect(await ofSchedule()).to.deep.equal({})
    await zk.set('/report/state', { cron: '', since: 0, last: null, tally: { failures: '1\nup 0' }, next: 7 })
    expect(Object.values(await ofSchedule())).to.deep.equal([0, 0, 0, 0])
  })
})
