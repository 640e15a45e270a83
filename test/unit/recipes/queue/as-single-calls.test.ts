/** K7: concurrent calls of a queue share writes, and a program sees the same as if it had sent them one by one. */
import { expect } from 'chai'
import * as fc from 'fast-check'
import { json } from '../../../../lib/index.ts'
import { Queue, type QueueItem } from '../../../../lib/recipes/index.ts'
import { openEnsemble } from '../../../../lib/testing/index.ts'
import { resultOf } from '../../../support/peers/observations.ts'

const HOUR_MS = 3_600_000

const put = fc.record({
  count: fc.constantFrom(1, 1, 1, 2, 7),
  priority: fc.constantFrom(100, 100, 5),
  delay: fc.constantFrom(0, 0, 0, 0, HOUR_MS),
  /** The last one is too large. */
  length: fc.constantFrom(1, 1, 1, 1, 9000, 9000, 40_000, 300_000, 1_100_000),
  isEncodable: fc.constantFrom(true, true, true, true, true, true, false),
  /** In the concurrent run, the pause before the call. */
  afterMs: fc.constantFrom(0, 0, 0, 0, 1),
})
const scenario = fc.record({
  puts: fc.array(put, { minLength: 2, maxLength: 24, size: 'max' }),
  sizeMax: fc.constantFrom(5, 20, 1000),
  concurrency: fc.constantFrom(2, 5, 50),
  /** In the concurrent run, when the client's peer loses its links for a moment. */
  cutAtMs: fc.option(fc.integer({ min: 0, max: 40 }), { freq: 2 }),
})
type Scenario = typeof scenario extends fc.Arbitrary<infer Value> ? Value : never

async function observe({ puts, sizeMax, concurrency, cutAtMs }: Scenario, isConcurrent: boolean) {
  await using ensemble = await openEnsemble(1, { seed: 1, observers: 1, networkMs: 1 })
  const queue = new Queue<unknown>(await ensemble.client(2, { codec: json }), '/q', { sizeMax })
  if (isConcurrent && cutAtMs !== null) {
    ensemble.clock.schedule(cutAtMs, () => ensemble.partition([[1], [2]]))
    ensemble.clock.schedule(cutAtMs + 500, () => ensemble.heal())
  }
  const calls: Promise<string>[] = []
  for (const [call, { count, priority, delay, length, isEncodable, afterMs }] of puts.entries()) {
    const text = isEncodable ? 'x'.repeat(length) : 1n
    const values = Array.from({ length: count }, (_, index) => ({ name: `${call}.${index}`, text: index ? '' : text }))
    if (!isConcurrent) await ensemble.run(Promise.all(calls))
    else if (afterMs > 0) await ensemble.advance(afterMs)
    calls.push(resultOf(queue.putAll(values, { priority, delay })))
  }
  const outcomes = await ensemble.run(Promise.all(calls))
  await ensemble.advance(1000)

  const order: string[] = []
  const fences: number[] = []
  const finishes: Promise<string>[] = []
  const handle = (item: QueueItem<unknown>) => {
    order.push(`${Object(item.value).name}, delivery ${item.deliveries}`)
    fences.push(item.lease.fence)
    const isRefused = order.length % 4 === 0
    finishes.push(resultOf(isRefused ? item.fail('no use') : item.done()))
    return finishes.at(-1)
  }
  await ensemble.run(resultOf(queue.work(handle, { concurrency: isConcurrent ? concurrency : 1, timeout: 2000 })))
  const ranksOfFences = fences.map(fence => fences.filter(other => other < fence).length)
  return { outcomes, order, ranksOfFences, finishes: await Promise.all(finishes), size: await queue.size() }
}

describe('K7: the concurrent calls of a queue', function () {
  this.timeout(30_000)

  it('have the order, outcomes and fences of single calls', () =>
    fc.assert(
      fc.property(scenario, async given => {
        expect(await observe(given, true)).to.deep.equal(await observe(given, false))
      }),
      { numRuns: 15 },
    ))
})
