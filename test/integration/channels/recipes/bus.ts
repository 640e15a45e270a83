/** Bus: the instances find each other over any channel, and then talk directly (K15, K16, C33). */
import { expect } from 'chai'
import { type Client, json } from '../../../../lib/index.ts'
import { Bus } from '../../../../lib/recipes/index.ts'
import { suite } from '../suite.ts'

export const busSuite = suite('Bus', ({ bench, it, beforeEach, afterEach }) => {
  let buses: Bus<unknown>[] = []
  let clients: Client<unknown>[] = []

  beforeEach(async () => {
    clients = await bench.run(Promise.all([1, 2].map(id => bench.client<unknown>(id, { codec: json }))))
    buses = await bench.run(Promise.all(clients.map(zk => Bus.open(zk, '/bus', { address: '127.0.0.1' }))))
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

  it('C33: lets the receiver of a request, an answer or a broadcast see the writes of its sender', async () => {
    const [caller, owner] = buses as [Bus<unknown>, Bus<unknown>]
    const [one, two] = clients as [Client<unknown>, Client<unknown>]
    await one.create('/tokens')
    const [ofCaller, ofOwner] = await Promise.all([one.mirror('/tokens'), two.mirror('/tokens')])
    const found: boolean[] = []
    owner.messages$('new').subscribe(record => record.type === 'message' && found.push(ofOwner.has(`${record.value}`)))
    await bench.until(() => caller.subscribers('new') === 1)
    const check = async (name: string) => {
      found.push(ofOwner.has(name))
      await two.create(`/tokens/answer of ${name}`)
    }
    await bench.run(owner.serve('check', check))
    for (let n = 0; n < 10; n++) {
      await one.create(`/tokens/request ${n}`)
      await bench.run(caller.request('check', `request ${n}`, null))
      found.push(ofCaller.has(`answer of request ${n}`))
      await one.create(`/tokens/broadcast ${n}`)
      await bench.run(caller.publish('new', `broadcast ${n}`))
    }
    await bench.until(() => found.length === 30)
    expect(found).to.not.include(false)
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
