// The service of pm2.ts. Each request writes an order, or lists all of them.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { start } from 'vivarium'
import { untilShutdown } from 'vivarium/recipes'

const zk = await start({ stopOnSignal: true })
const answers = {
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
