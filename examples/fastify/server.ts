// A Fastify service. Its instances share a cron job, a flag and a rate limit.
import Fastify from 'fastify'
import { settings } from 'vivarium'
import { fastifyVivarium } from 'vivarium/fastify'
import { type DueRun, RateLimiter, Schedule } from 'vivarium/recipes'

const { PORT = '3000', HOST = '127.0.0.1', ADMIN_TOKEN: token } = process.env
const app = Fastify({ logger: true, return503OnClosing: false })

await app.register(fastifyVivarium, {
  stopOnSignal: true,
  probes: { stayReadyWithoutQuorum: true },
  metrics: true,
  admin: token ? { token } : false,
})
const flags = await settings(app.zk, '/config/shop', { defaults: { newCheckout: false } })
const searches = new RateLimiter(app.zk, '/limits/search', { limit: 20, windowMs: 3_600_000 })
const everySecond = await Schedule.open(app.zk, '/schedules/tick', '* * * * * *', { attempts: 1 })

app.get('/flags', async () => flags.value)

// A real service lets only its operators call this.
const body = { type: 'object', required: ['newCheckout'], properties: { newCheckout: { type: 'boolean' } } }
app.put('/flags', { schema: { body } }, async (request, reply) => {
  await app.zk.set('/config/shop', request.body, { upsert: true, parents: true })
  return reply.code(204).send()
})

app.get('/search', async (request, reply) => {
  const { allowed, retryAfterMs } = await searches.take(request.ip)
  if (allowed) return { results: [] }
  reply.code(429).header('retry-after', Math.ceil(retryAfterMs / 1000))
  return { error: 'too many searches' }
})

const tick = ({ due }: DueRun) => app.log.info(`tick ${due.toISOString()}`)

await app.listen({ port: Number(PORT), host: HOST })
await everySecond.run(tick, { signal: app.zk.signal })
