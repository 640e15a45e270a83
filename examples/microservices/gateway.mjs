// @ts-check
// Takes POST /orders/CUSTOMER/QUANTITY, and asks the instance of the order service that owns this customer.
import { settings } from 'vivarium'
import { Bus } from 'vivarium/recipes'
import { listen, zk } from './service.mjs'

const config = await settings(zk, '/config/gateway', { defaults: { timeoutMs: 9000 } })
/** @type {import('./shop.js').ShopBus} */
const bus = await Bus.open(zk, '/bus')

await listen(async ({ method, url }, response) => {
  const answer = (status, body) =>
    response.writeHead(status, { 'content-type': 'application/json' }).end(`${JSON.stringify(body)}\n`)
  const [, customer, quantity] = /^\/orders\/(\w{1,64})\/([1-9]\d{0,5})$/.exec(url) ?? []
  if (method !== 'POST' || !customer) return answer(404, { error: 'try POST /orders/ada/3' })
  try {
    const order = await bus.request('orders', customer, Number(quantity), { timeout: config.value.timeoutMs })
    answer('error' in order ? 422 : 200, order)
  } catch (error) {
    // With the outcome "unknown", the order may have been taken.
    answer(503, { error: error.code, outcome: error.outcome })
  }
})
