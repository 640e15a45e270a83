// @ts-check
// Checks each order, gives it an id, and queues it for a worker.
import { settings } from 'vivarium'
import { Bus, IdAllocator, Queue } from 'vivarium/recipes'
import { listen, zk } from './service.mjs'

// The bus does not ask the readiness probe, so this service must not begin with the defaults.
const config = await settings(zk, '/config/orders', { defaults: { quantityMax: 10 }, wait: true, timeout: 120_000 })
const ids = new IdAllocator(zk, '/ids/orders')
const shipments = new Queue(zk, '/queues/shipments')
/** @type {import('./shop.js').ShopBus} */
const bus = await Bus.open(zk, '/bus')

await bus.serve('orders', async (customer, quantity) => {
  const { quantityMax } = config.value
  if (quantity > quantityMax) return { error: `at most ${quantityMax} in one order` }
  const order = { id: await ids.next(), customer, quantity }
  await shipments.put(order)
  return order
})
await listen()
