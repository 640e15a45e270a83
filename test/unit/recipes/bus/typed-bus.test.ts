/** The types of a bus. The type check is most of this test: each line below an expected error must fail to compile. */
import { expect } from 'chai'
import { of } from 'rxjs'
import { type Client, type Codec, json } from '../../../../lib/index.ts'
import { Bus, type BusSubject, type BusValueToSend, type TypedBus } from '../../../../lib/recipes/index.ts'
import { openEnsemble } from '../../../../lib/testing/index.ts'

interface Shop {
  subjects: { products: string; [user: `user:${string}`]: { unread: number } }
  services: { orders(quantity: number): { id: number }; log(line: string): void; stock(): Promise<number> }
}

// biome-ignore lint/suspicious/noExplicitAny: the client of start() has this type
type Started = Client<any>

async function wrongCalls(bus: TypedBus<Shop>, zk: Started): Promise<void> {
  // @ts-expect-error no such subject
  await bus.publish('product', 'sku-17')
  // @ts-expect-error the message of another subject
  await bus.publish('user:7', 'sku-17')
  // @ts-expect-error no such subject
  bus.messages$('orders')
  // @ts-expect-error no such subject
  bus.subscribers('users')
  // @ts-expect-error no such service
  await bus.request('order', 'ada', 3)
  // @ts-expect-error the request of another service
  await bus.request('orders', 'ada', '3')
  // @ts-expect-error the answer has no such field
  void (await bus.request('orders', 'ada', 3)).price
  // @ts-expect-error no such service
  await bus.serve('order', () => ({ id: 1 }))
  // @ts-expect-error a wrong answer
  await bus.serve('orders', async () => ({ id: '1' }))
  // @ts-expect-error a missing answer
  await bus.serve('orders', () => undefined)
  // @ts-expect-error this bus has no subjects
  await (await Bus.open<Pick<Shop, 'services'>>(zk, '/bus')).publish('products', 'sku-17')
  const subject = 'products' as 'products' | 'user:1'
  // @ts-expect-error it fits only one of the subjects
  await bus.publish(subject, 'sku-17')
  // @ts-expect-error it fits only one of the services
  await bus.request('log' as 'log' | 'orders', 'ada', 3)
  await bus.publish('user:1' as 'user:1' | 'user:2', { unread: 3 })
  await (await Bus.open<{ subjects: { either: boolean | string } }>(zk, '/bus')).publish('either', true)
  const other = await Bus.open<{ services: { maybe?(n: number): number; two(key: string, n: number): void } }>(
    zk,
    '/bus',
  )
  await other.request('maybe', 'ada', 3)
  await (await Bus.open<{ services: { loose(...all: unknown[]): unknown } }>(zk, '/bus')).request('loose', 'ada', 3)
  // @ts-expect-error a service is declared without its key
  await other.request('two', 'ada', 'text')
  const annotated: TypedBus<Shop> = await Bus.open(zk, '/bus')
  void annotated
}

/** A function that passes its subject on needs no cast. */
function forward<Subject extends BusSubject<Shop>>(
  bus: TypedBus<Shop>,
  to: Subject,
  value: BusValueToSend<Shop, Subject>,
) {
  return bus.publish(to, value)
}

/** A type for all values works as it did in 0.14. */
async function oneType<T>(zk: Client<T>, started: Started, value: T): Promise<unknown[]> {
  const inferred: Bus<T> = await Bus.open(zk, '/bus')
  await inferred.publish('any', value)
  await (await Bus.open<T>(zk, '/bus')).publish('any', value)
  await (await Bus.open(started, '/bus')).publish('any', 1)
  const text: Bus<string> = await Bus.open<string>(started, '/bus')
  const annotated: Bus<{ id: number }> = await Bus.open(started, '/bus')
  const record: Bus<Record<string, never>> = await Bus.open<Record<string, never>>(started, '/bus')
  const object: Bus<object> = await Bus.open<object>(started, '/bus')
  const withServices = await Bus.open<{ id: number; services: string[] }>(started, '/bus')
  await withServices.publish('any', { id: 1, services: [] })
  await (await Bus.open<{ services: string[] }>(started, '/bus')).publish('any', { services: [] })
  await (await Bus.open<{ subjects: string[] }>(started, '/bus')).publish('any', { subjects: [] })
  // biome-ignore lint/suspicious/noExplicitAny: a program may write this
  await (await Bus.open<any>(started, '/bus')).publish('any', 1)
  return [text, annotated, record, object]
}

void [wrongCalls, forward, oneType]

describe('a bus with a type for each subject and service', () => {
  it('is the same bus at run time', async () => {
    await using ensemble = await openEnsemble(1)
    await using bus = await Bus.open<Shop>(await ensemble.client(1, { codec: json as Codec<unknown> }), '/bus')
    const seen: (number | string)[] = []
    bus.messages$(`user:${7}`).subscribe(record => record.type === 'message' && seen.push(record.value.unread))
    await bus.publish('user:7', { unread: 3 })
    await bus.serve('orders', async (_customer, quantity) => ({ id: quantity + 1 }))
    await bus.serve('log', (_key, line) => void seen.push(line.toUpperCase()))
    await bus.serve('stock', () => of(9))
    await bus.request('log', 'key', 'line')
    seen.push((await bus.request('orders', 'ada', 3)).id, await bus.request('stock', 'sku-17', undefined))
    expect(seen).to.deep.equal([3, 'LINE', 4, 9])
  })
})
