// An Express service. Its instances share a cron job, a flag and a rate limit.
import { once } from 'node:events'
import express from 'express'
import { rateLimit } from 'express-rate-limit'
import { settings, start } from 'vivarium'
import { VivariumStore } from 'vivarium/express-rate-limit'
import { adminHandler, healthHandler, metricsHandler } from 'vivarium/http'
import { Schedule, untilShutdown } from 'vivarium/recipes'

const { PORT = '3000', HOST = '127.0.0.1', ADMIN_TOKEN: token } = process.env
const app = express()

const zk = await start({ stopOnSignal: true })
const flags = await settings(zk, '/config/shop', { defaults: { newCheckout: false } })
const store = new VivariumStore(zk, '/limits/search')
const everySecond = await Schedule.open(zk, '/schedules/tick', '* * * * * *', { attempts: 1 })

app.use(healthHandler(zk, { stayReadyWithoutQuorum: true, details: false }))
app.get('/metrics', metricsHandler(zk))
if (token) app.use('/admin', adminHandler(zk, { token }))

app.get('/flags', (_request, response) => response.json(flags.value))

// A real service lets only its operators call this.
app.put('/flags', express.json(), async ({ body }, response) => {
  if (typeof body?.newCheckout !== 'boolean') return response.sendStatus(400)
  await zk.set('/config/shop', { newCheckout: body.newCheckout }, { upsert: true, parents: true })
  response.sendStatus(204)
})

app.get('/search', rateLimit({ limit: 20, windowMs: 3_600_000, store }), (_request, response) => {
  response.json({ results: [] })
})

const tick = ({ due }) => console.log(`tick ${due.toISOString()}`)

// The client stays open until the last request and the job have ended.
await Promise.all([
  untilShutdown(zk, signal => once(app.listen({ port: Number(PORT), host: HOST, signal }), 'close')),
  everySecond.run(tick, { signal: zk.signal }),
])
