import { expect } from 'chai'
import * as fc from 'fast-check'
import { type Linked, LinkedQueue } from '../../../../lib/client/session/linked-queue.ts'

interface Item extends Linked<Item> {
  readonly id: number
}

describe('a linked queue', () => {
  it('has the order of an array, while items move between two queues and leave from any position', async () => {
    const steps = fc.array(fc.tuple(fc.constantFrom('push', 'remove'), fc.nat(1), fc.nat(5)), { size: 'medium' })
    await fc.assert(
      fc.property(steps, steps => {
        const unlinked = { queue: undefined, previous: undefined, next: undefined }
        const items = Array.from({ length: 6 }, (_, id): Item => ({ id, ...unlinked }))
        const queues = [new LinkedQueue<Item>(), new LinkedQueue<Item>()]
        let expected: number[][] = [[], []]
        for (const [what, at, id] of steps) {
          queues[at]![what](items[id]!)
          expected = expected.map((ids, each) => ids.filter(other => other !== id || (what !== 'push' && each !== at)))
          if (what === 'push') expected[at]!.push(id)
          expect(queues.map(queue => queue.items().map(item => item.id))).to.deep.equal(expected)
          expect(queues.map(({ size, last }) => [size, last?.id])).to.deep.equal(
            expected.map(ids => [ids.length, ids.at(-1)]),
          )
        }
      }),
    )
  })
})
