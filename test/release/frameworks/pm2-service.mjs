// The service of pm2.ts. Each request writes an order, or lists all of them.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { settings, start } from 'vivarium'
import { untilShutdown } from 'vivarium/recipes'

const zk = await start({ stopOnSignal: true })
const defaults = { isStored: false }
const configs = process.env.SETTINGS
  ? await Promise.all([undefined, false].map(wait => settings(zk, '/config', { defaults, wait })))
  : []
const first = configs.map(({ value }) => value.isStored)
const answers = {
  '/store': () => zk.create('/config', { isStored: true }).then(() => true),
  '/first': () => first,
  '/health': () => ({ ok: zk.health().ok, pid: process.pid }),
  '/orders': () => zk.getChildren('/orders', { fresh: true }),
}
const server = createServer(async ({ url }, response) => {
  try {
    response.end(JSON.stringify(await (answers[url]?.() ?? zk.create(url, undefined, { parents: true }))))
  } catch (error) {
    response.writeHead(500).end(String(error))
  }
})
server.once('listening', () => zk.session$.subscribe(() => process.send('ready')))
await untilShutdown(zk, signal => once(server.listen({ port: process.env.PORT, host: '127.0.0.1', signal }), 'close'))
