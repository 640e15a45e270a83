/** A small shop that uses every recipe that the admin page shows. The tests and the manual's screenshots share it. */
import { filter, firstValueFrom } from 'rxjs'
import { json, type Peer } from '../../../lib/index.ts'
import { Group, Lock, lead, Queue, RateLimiter, Schedule, Semaphore } from '../../../lib/recipes/index.ts'
import { later } from '../../support/peers/admin-site.ts'

export async function openShop(peer: Peer) {
  const zk = await peer.client({ codec: json, sessionTimeoutMs: 40_000 })
  const stop = new AbortController()
  const { signal } = stop
  const running: Promise<unknown>[] = []
  const begin = (work: Promise<unknown>) => running.push(work.catch(() => undefined))
  later(async () => {
    stop.abort()
    await Promise.all(running)
  })

  const checkout = { currency: 'EUR', freeShippingFrom: 50, payments: ['card', 'invoice'] }
  await zk.create('/config/checkout', checkout, { parents: true })
  await zk.set('/config/checkout', { ...checkout, freeShippingFrom: 39 })
  await zk.set('/config/checkout', { ...checkout, freeShippingFrom: 39, payments: ['card', 'invoice', 'paypal'] })
  await zk.create('/config/search', { fuzzy: true })

  for (const index of [1, 2, 3]) {
    const me = { name: `web-${index}`, address: `http://127.0.0.1:808${index}`, data: { version: '1.4.2' } }
    await new Group(zk, '/services/api').join({ ...me, health: index === 3 ? 'down' : 'up' })
    begin(lead(zk, '/jobs/import', untilAborted, { name: me.name, signal }))
  }
  await new Group(zk, '/services/search').join({ name: 'search-1', address: 'http://127.0.0.1:9200' })
  await new Lock(zk, '/locks/invoices', { name: 'web-2' }).acquire()
  await new Semaphore(zk, '/locks/exports', { permits: 2, name: 'web-1' }).acquire()

  const report = await Schedule.open(zk, '/schedules/report', '0 2 * * *', { timeZone: 'Europe/Berlin', name: 'web-1' })
  const prices = await Schedule.open(zk, '/schedules/prices', '* * * * * *', { name: 'web-2' })
  begin(report.run(() => undefined, { signal }))
  begin(prices.run(() => Promise.reject(new Error('the price list answered 502')), { signal }))

  const mails = new Queue<{ to: string }>(zk, '/queues/mails', { deliveriesMax: 1, name: 'web-3' })
  await mails.putAll(['ada', 'bob', 'eve'].map(name => ({ to: `${name}@example.org` })))
  for (let index = 0; index < 3; index++) await (await mails.take()).retry({ reason: '550 mailbox unavailable' })
  await mails.putAll(Array.from({ length: 5 }, (_, index) => ({ to: `user-${index}@example.org` })))
  await mails.put({ to: 'later@example.org' }, { delay: 3_600_000 })
  await mails.take()
  await new Queue(zk, '/queues/thumbnails').put({ image: 7 })

  const logins = new RateLimiter(zk, '/limits/logins', { limit: 5, windowMs: 600_000, timeout: 20_000 })
  for (const [key, cost] of Object.entries({ ada: 2, bob: 1, eve: 5 })) await logins.take(key, { cost })

  await firstValueFrom(prices.state$.pipe(filter(({ last }) => last !== undefined)))
  return { zk, mails }
}

function untilAborted({ signal }: { readonly signal: AbortSignal }): Promise<unknown> {
  return new Promise(resolve => (signal.aborted ? resolve(undefined) : signal.addEventListener('abort', resolve)))
}
