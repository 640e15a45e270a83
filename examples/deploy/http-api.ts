// The HTTP side of service.ts: probes, metrics, the peer's status, and orders that stand for your application.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { StartedClient } from 'vivarium'
import { healthHandler, metricsHandler } from 'vivarium/http'

export const DRAIN_MS = 3000
const CALL = { timeout: 15_000 }

/** Resolves when `zk.signal` has aborted, and the last request is answered. */
export async function serve(zk: StartedClient, port: number, host: string): Promise<void> {
  const probes = healthHandler(zk, { stayReadyWithoutQuorum: true })
  const metrics = metricsHandler(zk)
  const server = createServer((request, response) => {
    response.once('finish', () => server.listening || server.closeIdleConnections())
    probes(request, response, async () => {
      if (request.url?.split('?', 1)[0] === '/metrics') return metrics(request, response)
      const [status, body] = await answer(zk, `${request.method} ${request.url}`).catch(
        error => [503, String(error)] as const,
      )
      response.writeHead(status, { 'content-type': 'application/json' })
      response.end(JSON.stringify(body))
    })
  })
  await once(server.listen({ port, host, signal: zk.signal }), 'close')
}

async function answer(zk: StartedClient, route: string): Promise<readonly [number, unknown]> {
  if (route === 'GET /status') return zk.peer === undefined ? [503, zk.health().reasons] : [200, zk.peer.status]
  if (route === 'GET /orders') return [200, await zk.getChildren('/orders', { ...CALL, fresh: true })]
  const order = /^PUT (\/orders\/\w{1,64})$/.exec(route)?.[1]
  if (order === undefined) return [404, 'no such route']
  return [200, await zk.create(order, undefined, { ...CALL, parents: true })]
}
