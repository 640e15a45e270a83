/** Bus: the instances find each other over any channel, and then talk directly (K15, K16). */
import { expect } from 'chai'
import { json } from '../../../../lib/index.ts'
import { Bus } from '../../../../lib/recipes/index.ts'
import { suite } from '../suite.ts'

export const busSuite = suite('Bus', ({ bench, it, beforeEach, afterEach }) => {
  let buses: Bus<unknown>[] = []
  const busAt = async (id: number) =>
    Bus.open(await bench.client<unknown>(id, { codec: json }), '/bus', { address: '127.0.0.1' })

  beforeEach(async () => {
    buses = await bench.run(Promise.all([1, 2].map(busAt)))
  })
  afterEach(() => bench.run(Promise.all(buses.map(bus => bus.close()))))

  it('K15: gives a subscriber the messages of another instance in order', async () => {
    const [sender, receiver] = buses as [Bus<unknown>, Bus<unknown>]
    const values: unknown[] = []
    receiver.messages$('products').subscribe(record => record.type === 'message' && values.push(record.value))
    await bench.until(() => sender.subscribers('products') === 1)
    await bench.run(Promise.all([1, 2, 3].map(value => sender.publish('products', value))))
    await bench.until(() => values.length === 3)
    expect(values).to.deep.equal([1, 2, 3])
  })

  it('K16: moves a key to another instance, with a higher fence, when its owner closes', async () => {
    const serve = (index: number) => buses[index]!.serve('rooms', (_key, _request, { fence }) => ({ index, fence }))
    const ask = () => bench.run(buses[1]!.request('rooms', 'lobby', null) as Promise<{ index: number; fence: number }>)
    const first = await bench.run(serve(0))
    const before = await ask()
    await bench.run(Promise.all([serve(1), first.close()]))
    const after = await ask()
    expect([before.index, after.index]).to.deep.equal([0, 1])
    expect(after.fence).to.be.above(before.fence)
  })
})
