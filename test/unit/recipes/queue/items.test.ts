/** K24: the list of a queue's items, and the removal of one. */
import { expect } from 'chai'
import * as z from 'zod'
import { Client } from '../../../../lib/client/client.ts'
import { json, op } from '../../../../lib/index.ts'
import { type ItemsOptions, Queue } from '../../../../lib/recipes/index.ts'
import { notRemovedError } from '../../../../lib/recipes/queue/items/item-removal.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { replaceMethod } from '../../../simulation/mutants/mutant.ts'
import { resultOf, upTo } from '../../../support/peers/observations.ts'
import { refused } from '../../../support/refusal.ts'

describe('the items of a queue', () => {
  let ensemble: Ensemble
  let zk: Client<unknown>
  let queue: Queue<unknown>

  beforeEach(async () => {
    ensemble = await openEnsemble(3, { seed: 1 })
    zk = await open(1)
    queue = new Queue(zk, '/q', { name: 'web-1' })
  })
  afterEach(() => ensemble.close())

  const open = (id: number) => ensemble.client<unknown>(id, { codec: json })
  const values = async (options?: ItemsOptions) => (await queue.items(options)).map(({ value }) => value)
  const only = async (options?: ItemsOptions) => {
    const items = await queue.items(options)
    expect(items).to.have.lengthOf(1)
    return items[0]!
  }

  async function expectEmpty(): Promise<void> {
    await ensemble.advance(50)
    for (const name of await zk.getChildren('/q')) expect(await zk.getChildren(`/q/${name}`), name).to.deep.equal([])
  }

  describe('are listed', () => {
    it('by their state, with their times and last errors', async () => {
      await queue.putAll(['dead', 'retried', 'running', 'waiting'])
      await queue.put('due', { delay: 500, priority: 200 })
      await queue.put('delayed', { delay: 60_000, key: 'a' })
      await (await queue.take()).fail('no')
      await (await queue.take()).retry({ delay: 30_000, reason: new Error('fetch failed', { cause: 'no route' }) })
      await ensemble.advance(100)
      const held = await queue.take()
      await ensemble.advance(1000)
      expect(await values()).to.deep.equal(['delayed', 'retried', 'running', 'waiting', 'due'])
      expect(await values({ status: 'waiting' })).to.deep.equal(['waiting', 'due'])
      const [delayed, retried] = await queue.items({ status: 'delayed' })
      expect(+delayed!.dueAt! - +delayed!.putAt).to.be.within(59_900, 60_100)
      expect(delayed).to.include({ status: 'delayed', deliveries: 0, lastError: undefined, taker: undefined })
      expect(retried).to.include({ deliveries: 1, lastError: 'fetch failed: no route', takenAt: undefined })
      const running = await only({ status: 'running' })
      expect(running).to.include({ id: held.id, status: 'running', taker: 'web-1', priority: 100, dueAt: undefined })
      expect(+running.takenAt! - +running.putAt).to.be.within(100, 1000)
    })

    it('K34: by their key, in each state, and without a listing of the queue', async () => {
      const other = new Queue(await open(2), '/q')
      expect(await values({ key: 'a' })).to.deep.equal([])
      await other.putAll(upTo(20), { priority: 200 })
      await other.put('of b', { key: 'b', priority: 200 })
      await other.put('first', { key: 'a', delay: 500 })
      const listings: string[] = []
      const undo = replaceMethod(Client.prototype, 'getChildren', getChildren => {
        return function (this: Client, ...given: Parameters<Client['getChildren']>) {
          listings.push(given[0])
          return getChildren.apply(this, given)
        } as typeof getChildren
      })
      const delayed = await only({ key: 'a' }).finally(undo)
      expect([delayed, listings]).to.deep.equal([await only({ status: 'delayed' }), []])
      await ensemble.advance(1000)
      expect(await only({ key: 'a', status: 'waiting' })).to.include({ value: 'first', hasLaterPut: false })
      for (const options of [{ status: 'running' }, { after: delayed.id }] as const)
        expect(await values({ key: 'a', ...options })).to.deep.equal([])
      const item = await other.take()
      expect(await only({ key: 'a' })).to.include({ status: 'running', value: 'first', hasLaterPut: false })
      await item.fail('no')
      expect([await values({ key: 'a' }), await values({ key: '' })]).to.deep.equal([[], []])
      await refused(queue.items({ key: 7 as never }), 'BAD_ARGUMENTS')
    })

    it('K34: by their key, also while its next run replaces the item', async () => {
      const other = new Queue(await open(2), '/q')
      const inMs = (wait: number) => new Promise<void>(resolve => ensemble.clock.schedule(wait, resolve))
      await other.put('first', { key: 'a' })
      const item = await other.take()
      await other.put('next', { key: 'a' })
      const undo = replaceMethod(Client.prototype, 'multiRead', multiRead => {
        return async function (this: Client, ...given: Parameters<Client['multiRead']>) {
          if (given[0].some(({ path }) => path === `/q/entries/${item.id}`)) {
            undo()
            await item.done().then(() => inMs(100))
          }
          return multiRead.apply(this, given)
        } as typeof multiRead
      })
      expect(await only({ key: 'a' })).to.include({ status: 'waiting', value: 'next' })
    })

    it('K34: with the value of a later put only under that label', async () => {
      await queue.put('stuck', { key: 'a' })
      await queue.take()
      await queue.put('next', { key: 'a' })
      for (const options of [{}, { key: 'a' }])
        expect(await only(options)).to.include({ status: 'running', value: 'next', hasLaterPut: true })
      await queue.remove(await only({ key: 'a' }), { running: true })
      expect(await only({ key: 'a' })).to.include({ status: 'waiting', value: 'next', hasLaterPut: false })
      await queue.take()
      expect(await only({ key: 'a' })).to.include({ status: 'running', value: 'next', hasLaterPut: false })
    })

    it('in pages, which continue after an item that is gone', async () => {
      for (const n of upTo(30)) await queue.put(n, { priority: n % 3, ...(n % 2 && { key: `${n}` }), delay: n % 5 })
      const all = await values()
      const paged: unknown[] = []
      for (let page = await queue.items({ limit: 7 }); page.length > 0;) {
        paged.push(...page.map(({ value }) => value))
        await queue.remove(page.at(-1)!)
        page = await queue.items({ limit: 7, after: page.at(-1)!.id })
      }
      expect(paged).to.deep.equal(all).and.have.members(upTo(30))
    })

    it('in a full page, although the first names are those of items that are gone', async () => {
      for (const first of [0, 1000, 2000])
        await queue.putAll(
          upTo(1000).map(n => first + n),
          { delay: 60_000 },
        )
      await zk.multi((await queue.items({ limit: 7 })).map(({ id }) => op.delete(`/q/entries/${id}`)))
      expect(await values({ status: 'delayed', limit: 5 })).to.deep.equal([8, 9, 10, 11, 12])
      expect(await queue.items()).to.have.lengthOf(100)
    })

    it('with values that do not fit into one answer, and without those that the schema refuses', async () => {
      await using small = await openEnsemble(1, { seed: 1, peer: { answerBytesMax: 4_194_304 } })
      const client = await small.client<unknown>(1, { codec: json })
      for (const value of [7, ...upTo(8).map(() => 'x'.repeat(600_000))]) await new Queue(client, '/q').put(value)
      const items = await new Queue(client, '/q', { schema: z.string().transform(text => text.length) }).items()
      expect(items.map(({ value }) => value)).to.deep.equal([undefined, ...Array(8).fill(600_000)])
    })

    it('with the last error, through a postponement, a stop and a failure without one', async () => {
      await queue.put('a')
      await resultOf((await queue.take()).done([op.delete('/missing')]))
      expect((await only()).lastError).to.match(/step 0 \(delete \/missing\) failed/)
      await (await queue.take()).retry({ reason: 'later' })
      await (await queue.take()).postpone(0)
      await (await queue.take()).retry()
      const stop = new AbortController()
      await queue.work(() => [stop.abort(), stop.signal.throwIfAborted()], { signal: stop.signal })
      expect(await only()).to.include({ lastError: 'later', deliveries: 5 })
    })

    it('without a write, also of a queue that does not exist', async () => {
      await queue.put('a', { delay: 5000 })
      await ensemble.advance(100)
      const before = await zk.sync()
      expect([await new Queue(zk, '/other').items(), await values()]).to.deep.equal([[], ['a']])
      expect(await new Queue(zk, '/other').remove({ id: 'entry-100-0000000000' })).to.equal(false)
      expect(await zk.sync()).to.equal(before)
    })

    it('only for valid options', async () => {
      for (const wrong of [{ status: 'dead' }, { limit: 0 }, { limit: 1001 }, { after: 7 }, { offset: 1 }, null])
        await refused(queue.items(wrong as never), 'BAD_ARGUMENTS')
    })
  })

  describe('K24: are removed', () => {
    for (const key of [undefined, 'a'])
      describe(key ? 'with a key' : 'without a key', () => {
        for (const [state, reach] of Object.entries({
          waiting: () => Promise.resolve(),
          retried: async () => (await queue.take()).retry({ reason: 'no' }),
          delayed: async () => (await queue.take()).retry({ delay: 60_000 }),
          dead: async () => (await queue.take()).fail('no'),
        }))
          it(`if they are ${state} by then, and leave nothing`, async () => {
            await queue.put('a', { key, delay: 10 })
            const listed = await only()
            await reach()
            expect([await queue.remove(listed), await queue.remove(listed)]).to.deep.equal([true, false])
            await expectEmpty()
          })

        it('while they run only with the option, which aborts the lease', async () => {
          await queue.put('stuck', { key })
          await (await queue.take()).retry()
          const item = await new Queue(await open(2), '/q').take()
          const listed = JSON.parse(JSON.stringify(await only()))
          expect([await queue.remove(listed), item.lease.signal.aborted]).to.deep.equal([false, false])
          expect(await queue.remove(listed, { running: true })).to.equal(true)
          expect((await item.lease.lost)!.code).to.equal('LEASE_LOST')
          await refused(item.done([op.create('/result')]), 'LEASE_LOST')
          await expectEmpty()
        })

        for (const ending of ['done', 'throw'])
          it(`from under a handler that ends with ${ending} before it notices, and the worker goes on`, async () => {
            await queue.put('stuck', { key })
            const runs: unknown[] = []
            const handle = async ({ value }: { value: unknown }) => {
              if (runs.push(value) > 1) return
              void queue.remove(await only(), { running: true }).then(() => queue.put('next', { key }))
              while (await zk.exists(`/q/entries/${(await zk.getChildren('/q/taken'))[0]}`)) await zk.sync()
              if (ending === 'throw') throw new Error('too late')
            }
            expect(await resultOf(queue.work(handle, { timeout: 5000 }))).to.equal('OPERATION_TIMEOUT')
            expect(runs).to.deep.equal(['stuck', 'next'])
            await expectEmpty()
          })
      })

    it('but not a later put of their key, which has the same id', async () => {
      await queue.put('old', { key: 'a' })
      const old = await only()
      await queue.put('new', { key: 'a' })
      expect([(await only()).id, await queue.remove(old)]).to.deep.equal([old.id, false])
      const item = await queue.take()
      expect(await queue.remove(old, { running: true })).to.equal(false)
      await queue.put('newest', { key: 'a' })
      expect([await queue.remove(old, { running: true }), item.lease.signal.aborted]).to.deep.equal([false, false])
    })

    it('but not a put that comes between the read and the write', async () => {
      const other = new Queue(await open(2), '/q')
      const results = new Set<boolean>()
      for (const ms of upTo(20)) {
        await queue.put('old', { key: 'a' })
        const old = await only()
        const inMs = (wait: number) => new Promise<void>(resolve => ensemble.clock.schedule(wait, resolve))
        const calls = [
          inMs(10).then(() => queue.remove(old)),
          inMs(ms).then(() => other.put('new', { key: 'a' })),
        ] as const
        results.add((await ensemble.run(Promise.all(calls)))[0])
        expect(await values()).to.deep.equal(['new'])
      }
      expect(results.size).to.equal(2)
    })

    it('by the end of their run, if a later put waits for it', async () => {
      await queue.put('stuck', { key: 'a' })
      const item = await queue.take()
      const listed = await only()
      await queue.put('new', { key: 'a' })
      expect([await queue.remove(listed), await queue.remove(listed, { running: true })]).to.deep.equal([false, true])
      await item.lease.lost
      expect(await queue.take()).to.include({ value: 'new', deliveries: 1 })
      expect(await queue.remove(listed, { running: true })).to.equal(false)
    })

    it('but not the next run, also if its put came before the list', async () => {
      await queue.put('stuck', { key: 'a' })
      await queue.take()
      for (const value of ['newer', 'new']) await queue.put(value, { key: 'a' })
      const listed = await only()
      expect(listed).to.include({ status: 'running', value: 'new', deliveries: 0 })
      expect((await notRemovedError(zk, '/q', listed, new AbortController().signal)).code).to.equal('NOT_EMPTY')
      const remove = () => queue.remove(listed, { running: true })
      expect([await remove(), await remove()]).to.deep.equal([true, false])
      const next = await only()
      expect(next).to.include({ status: 'waiting', value: 'new', deliveries: 0 })
      expect(await queue.remove(next)).to.equal(true)
      await expectEmpty()
    })

    it('but not the item with their id in a queue that was created again', async () => {
      await queue.put('old')
      const old = await only()
      await zk.delete('/q', { recursive: true })
      await queue.put('new')
      expect([(await only()).id, await queue.remove(old)]).to.deep.equal([old.id, false])
    })

    it('by a member that has not seen the put yet', async () => {
      const other = new Queue(await open(3), '/q')
      for (const _ of upTo(5)) {
        await queue.put('a')
        const [id] = await zk.getChildren('/q/entries')
        expect(await other.remove({ id: id! })).to.equal(true)
      }
    })

    it('only for a valid item, which has a revision if it has a key', async () => {
      await queue.put('a', { key: 'a' })
      const listed = await only()
      const { id } = listed
      for (const wrong of [undefined, id, {}, { id: '..' }, { id: 'a/b' }, { id }, { id, revision: 7 }])
        await refused(queue.remove(wrong as never), 'BAD_ARGUMENTS')
      for (const wrong of [{ running: 'yes' }, { force: true }])
        await refused(queue.remove(listed, wrong as never), 'BAD_ARGUMENTS')
      expect(await queue.size()).to.equal(1)
    })
  })

  it('say as dead letters that the sessions of their workers were lost, and name the last error', async () => {
    const options = { deliveriesMax: 3 }
    await queue.put('a')
    await (await queue.take()).retry({ reason: 'no route' })
    for (const _ of upTo(2)) {
      await new Queue(await open(2), '/q', options).take()
      ensemble.kill(2)
      await ensemble.restart(2)
    }
    await ensemble.run(resultOf(new Queue(zk, '/q', options).take({ timeout: 50_000 })), 100_000)
    const [{ reason } = { reason: '' }] = await queue.dead()
    expect(reason).to.match(/^not done in 3 deliveries\. In 2 of them, .* session .* lost.* error was: no route$/)
  })

  describe('count their failures', () => {
    it('so that a handler knows its last attempt, whatever else has ended a delivery', async () => {
      const options = { attempts: 3, backoff: 10 }
      await queue.put('a')
      const crashing = await open(2)
      await new Queue(crashing, '/q', options).take()
      ensemble.kill(2)
      const seen: number[] = []
      const handle: Parameters<typeof queue.work>[0] = item => {
        if (seen.push(item.failures) % 2 === 1) return item.postpone(0)
        throw new Error('no')
      }
      await ensemble.run(resultOf(new Queue(zk, '/q', options).work(handle, { timeout: 50_000 })), 200_000)
      expect([seen, (await queue.dead())[0]!.reason]).to.deep.equal([[0, 0, 1, 1, 2, 2], 'no'])
    })

    it('also if the record has no room for the error', async () => {
      await using small = await openEnsemble(1, { seed: 1, peer: { dataBytesMax: 900 } })
      const tight = new Queue(await small.client<unknown>(1, { codec: json }), '/q', { attempts: 3 })
      await tight.put('a')
      await (await tight.take()).retry({ reason: 'x'.repeat(1000) })
      expect((await tight.take()).failures).to.equal(1)
    })
  })
})
