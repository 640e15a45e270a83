// What the three services share. Their variables decide which are members of the fleet, and which is a client.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { start } from 'vivarium'
import { healthHandler, metricsHandler } from 'vivarium/http'
import { untilShutdown } from 'vivarium/recipes'

const { PORT = '8080', HOST = '127.0.0.1', VIVARIUM_SERVICE } = process.env

export const zk = await start({ stopOnSignal: true })

/** Answers the probes and /metrics, and passes on the rest. At SIGTERM, the requests in flight finish first. */
export function listen(handle = (_request, response) => response.writeHead(404).end()) {
  // The probes and /metrics name addresses, so keep their routes out of a public ingress.
  const probes = healthHandler(zk, { stayReadyWithoutQuorum: true })
  const metrics = metricsHandler(zk)
  const route = (request, response) => (request.url === '/metrics' ? metrics : handle)(request, response)
  const server = createServer((request, response) => probes(request, response, () => route(request, response)))
  server.on('listening', () => console.log(`${VIVARIUM_SERVICE} listens at http://${HOST}:${server.address().port}`))
  const serve = signal => once(server.listen({ port: Number(PORT), host: HOST, signal }), 'close')
  return untilShutdown(zk, serve, { timeout: 10_000 })
}
