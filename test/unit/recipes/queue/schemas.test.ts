/** The schema of a queue's items, as its option or in the client's codec. */
import { expect } from 'chai'
import * as z from 'zod'
import { type Client, json, op, raw, text, withSchema } from '../../../../lib/index.ts'
import { type CheckedItem, Queue, type QueueItem, Topic } from '../../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { record, resultOf, upTo } from '../../../support/peers/observations.ts'
import { refused } from '../../../support/refusal.ts'

const Mail = z.object({
  subject: z.string().transform(subject => subject.replaceAll('&', '&amp;')),
  copies: z.number().default(1),
})

describe('the schema of a queue', () => {
  let ensemble: Ensemble
  let zk: Client<unknown>

  beforeEach(async () => {
    ensemble = await openEnsemble(1, { seed: 1 })
    zk = await ensemble.client<unknown>(1, { codec: json })
  })
  afterEach(() => ensemble.close())

  const ways: Record<string, () => Queue<unknown>> = {
    'the option': () => new Queue(zk, '/q', { schema: Mail }),
    'the option of a raw client': () => new Queue(zk.withCodec(raw), '/q', { schema: Mail }),
    'the codec': () => new Queue<unknown>(zk.withCodec(withSchema(json, Mail)) as Client<unknown>, '/q'),
  }
  for (const [way, open] of Object.entries(ways))
    describe(`as ${way}`, () => {
      it('converts an item once, also for a dead letter, and refuses an invalid one', async () => {
        const queue = open()
        await refused(queue.putAll([{ subject: 'valid' }, { subject: 1 }]), 'INVALID_DATA')
        await queue.put({ subject: 'R&D' })
        const item = await queue.take()
        await item.fail('no')
        const [letter] = await queue.dead()
        await queue.putBackAll()
        const values = [item.value, letter!.value, (await queue.take()).value]
        expect([values, await queue.size()]).to.deep.equal([Array(3).fill({ subject: 'R&amp;D', copies: 1 }), 1])
      })

      for (const isReplaced of [false, true])
        it(`touches no result${isReplaced ? ' of an item whose key was put again' : ''}`, async () => {
          const queue = open()
          await queue.put({ subject: 'a' }, { key: 'a' })
          const item = await queue.take()
          if (isReplaced) await queue.put({ subject: 'b' }, { key: 'a' })
          const result = { subject: 'R&D', url: '/a.zip' }
          await item.done([op.create('/result', result), op.create('/number', 7)])
          expect([(await zk.get('/result')).value, (await zk.get('/number')).value]).to.deep.equal([result, 7])
        })
    })

  it('gives put the type of its input, and takers that of its output', async () => {
    const queue = new Queue(zk, '/q', { schema: z.object({ size: z.string().transform(Number) }) })
    // @ts-expect-error the output is no input
    await refused(queue.put({ size: 7 }), 'INVALID_DATA')
    // @ts-expect-error the schema has no `undefined`
    await refused(queue.put(undefined), 'INVALID_DATA')
    await queue.put({ size: '7' })
    // @ts-expect-error the schema may refuse a listed item
    expect((await queue.items())[0]!.value.size).to.equal(7)
    const item: CheckedItem<{ size: number }> = await queue.take()
    const [size, anyQueue, anyItem]: [number, Queue<{ size: number }, { size: string }>, QueueItem<{ size: number }>] =
      [item.value.size, queue, item]
    await anyItem.retry()
    // @ts-expect-error without a schema, an item may be empty
    const unchecked: string = (await new Queue(zk.withCodec(text), anyQueue.path).take()).value
    expect([size, unchecked]).to.deep.equal([7, '{"size":"7"}'])
  })

  for (const data of [undefined, new Uint8Array()])
    it(`gets an item with ${data ? 'no bytes' : 'no data'} like any value, but only as the option`, async () => {
      const put = () => new Queue<Uint8Array | undefined>(zk.withCodec(raw), '/q').put(data)
      await Promise.all([put(), put(), put()])
      const inCodec = new Queue(zk.withCodec(withSchema(json, z.string())), '/q')
      const withDefault = new Queue(zk, '/q', { schema: z.string().default('all') })
      expect([(await inCodec.take()).value, (await withDefault.take()).value]).to.deep.equal([undefined, 'all'])
      const strict = new Queue(zk, '/q', { schema: z.string(), attempts: 1 })
      await refused(strict.take({ timeout: 500 }), 'OPERATION_TIMEOUT')
      expect((await strict.dead())[0]!.reason).to.match(/^INVALID_DATA/)
    })

  it('leaves the items that a worker cannot read to another one, and counts a failure for each try', async () => {
    const former = new Queue(zk, '/q', { schema: z.literal('mail'), attempts: 3 })
    const current = new Queue(zk, '/q', { schema: z.enum(['mail', 'sms']) })
    await current.putAll(upTo(3).map(() => 'sms' as const))
    await ensemble.run(resultOf(former.work(() => expect.fail('it has run'), { timeout: 500 })))
    expect(await current.counts()).to.include({ dead: 0, delayed: 3 })
    const item = await current.take()
    expect(item).to.include({ value: 'sms', deliveries: 2 })
    await item.done()
    await ensemble.run(resultOf(former.work(() => expect.fail('it has run'), { timeout: 10_000 })))
    const letters = (await current.dead()).map(({ deliveries, reason }) => [deliveries, reason.split(':')[0]])
    expect(letters).to.deep.equal(Array(2).fill([3, 'INVALID_DATA']))
  })

  it('converts the message of a topic once too', async () => {
    const topic = new Topic(zk.withCodec(withSchema(json, Mail)), '/topic')
    const seen = record(topic.messages$())
    await ensemble.advance(100)
    await topic.publish({ subject: 'R&D', copies: 1 })
    await ensemble.advance(100)
    expect(JSON.stringify(seen.values)).to.include('"R&amp;D"')
  })
})
