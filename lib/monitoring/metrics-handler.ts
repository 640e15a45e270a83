/**
 * The route that Prometheus scrapes, for node:http, express and fastify.
 *
 * - It answers whatever path it is mounted at, and checks no credentials.
 * - Its promise never rejects, since node:http would not handle that.
 */

import { checkMetricsOptions, type MetricsOptions } from '../host/metrics/metrics-options.ts'
import type { OpenedPeer } from '../host/peer.ts'
import { ZooKeeperError } from '../model/errors.ts'
import { type HttpResponse, isRead, isSent, respond } from './http-adapter.ts'

/** Options of `metricsHandler`. */
export type MetricsHandlerOptions = Omit<MetricsOptions, 'format'>
/** The route that `metricsHandler` returns. */
export type MetricsHandler = (
  request: { readonly method?: string | undefined },
  response: HttpResponse,
) => Promise<void>

const TEXT = 'text/plain; charset=utf-8'

/**
 * Answers GET and HEAD with the metrics of `peer` as Prometheus text, also after the peer has failed.
 * It takes the client of `start()` too. While that has no peer, only the metrics of its health have samples.
 *
 * @example createServer(metricsHandler(peer)).listen(9141, '127.0.0.1')
 * @example app.get('/metrics', metricsHandler(zk))   // express or fastify
 * @throws BAD_ARGUMENTS, BAD_OPTIONS
 */
export function metricsHandler(peer: Pick<OpenedPeer, 'metrics'>, options: MetricsHandlerOptions = {}): MetricsHandler {
  if (typeof peer?.metrics !== 'function')
    throw new ZooKeeperError('BAD_ARGUMENTS', 'metricsHandler needs a peer, from await Peer.open()')
  checkMetricsOptions(options, ['labels', 'zookeeperPrefix'])
  const query = { ...options, labels: { ...options.labels }, format: 'prometheus' } as const
  return async (request, response) => {
    if (!isRead(request))
      return send(response, 405, { 'content-type': TEXT, allow: 'GET, HEAD' }, 'metrics are read with GET\n')
    return peer.metrics(query).then(
      text => send(response, 200, { 'content-type': 'text/plain; version=0.0.4; charset=utf-8' }, text),
      (error: unknown) => send(response, 500, { 'content-type': TEXT }, `no metrics: ${String(error)}\n`),
    )
  }
}

async function send(
  response: HttpResponse,
  status: number,
  headers: Record<string, string>,
  body: string,
): Promise<void> {
  // A timeout of the application may have answered meanwhile.
  if (!isSent(response)) await Promise.allSettled([respond(response, status, headers, body)])
}
