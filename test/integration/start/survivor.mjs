// A service for processes-new-peer.test.ts.
import { createServer } from 'node:http'
import { settings, start } from 'vivarium'
import { adminHandler, healthHandler, metricsHandler } from 'vivarium/http'

const zk = await start({ wait: true, stopOnSignal: true })
const [probes, metrics, admin] = [healthHandler(zk), metricsHandler(zk), adminHandler(zk)]
const config = await settings(zk, '/config', { defaults: { retries: 2 } })
const first = zk.peer

createServer((request, response) => {
  if (request.url === '/retries') return response.end(`${config.value.retries}`)
  if (request.url === '/change') return zk.create('/config', { retries: 3 }).then(() => response.end())
  request.headers.authorization = `Bearer ${admin.token}`
  probes(request, response, () => (request.url === '/metrics' ? metrics : admin)(request, response))
}).listen({ host: '127.0.0.1', port: Number(process.argv[2]), signal: zk.signal }, () => {
  first.members$.subscribe(all => console.log(`voters: ${all.filter(({ role }) => role === 'participant').length}`))
})
zk.session$.subscribe(() => zk.peer !== first && console.log('a session on a new peer'))
