// A service for processes.test.ts, on the built package. It prints what happens to it.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { start } from 'vivarium'
import { healthHandler, metricsHandler } from 'vivarium/http'
import { untilShutdown } from 'vivarium/recipes'

const [name, port] = process.argv.slice(2)
const zk = await start({ stopOnSignal: true, peer: name === 'threaded' ? { thread: true } : {} })
const [probes, metrics] = [healthHandler(zk), metricsHandler(zk)]
// Nothing closes this server, so only start() can end the process.
const server = createServer((request, response) =>
  probes(request, response, () => (request.url === '/fail' ? fail(response) : metrics(request, response))),
)
await once(server.listen(Number(port), '127.0.0.1'), 'listening')
console.log('booted')

zk.children$('/services').subscribe(({ children }) => console.log(`services: ${children.toSorted()}`))
zk.state$.subscribe(state => state === 'closed' && console.log('session closed'))
await zk.create(`/services/${name}`, name, { ephemeral: true, parents: true })
zk.peer?.status$.subscribe({
  next: ({ members }) => console.log(`members: ${members.length}`),
  complete: () => console.log('peer closed'),
})

void untilShutdown(zk, async signal => {
  await once(signal, 'abort')
  await zk.sync()
  console.log('work ended')
}).catch(error => console.log(`work failed: ${error.code}`))
console.log('working')

/** A refused identity ends the client for good. */
function fail(response) {
  response.end()
  zk.addAuth('unknown', 'proof').catch(error => console.log(error.code))
}
