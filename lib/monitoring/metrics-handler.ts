/**
 * The route that Prometheus scrapes, for node:http, express and fastify.
 *
 * - It answers whatever path it is mounted at, and checks no credentials.
 * - Its promise never rejects, since node:http would not handle that.
 */

import { checkMetricsOptions, type MetricsOptions } from '../host/metrics/metrics-options.js'
import type { OpenedPeer } from '../host/peer.js'
import { ZooKeeperError } from '../model/errors.js'

type Headers = Record<string, string>

interface NodeResponse {
  readonly headersSent: boolean
  writeHead(status: number, headers: Headers): unknown
  end(body: string): unknown
}

interface FastifyReply {
  readonly raw: Pick<NodeResponse, 'headersSent'>
  code(status: number): unknown
  headers(headers: Headers): unknown
  send(body: string): unknown
}

export type MetricsHandlerOptions = Omit<MetricsOptions, 'format'>
export type MetricsHandler = (
  request: { readonly method?: string | undefined },
  response: NodeResponse | FastifyReply,
) => Promise<void>

const TEXT = 'text/plain; charset=utf-8'

/**
 * Answers GET and HEAD with the metrics of `peer` as Prometheus text, also after the peer has failed.
 *
 * @example createServer(metricsHandler(peer)).listen(9141, '127.0.0.1')
 * @example app.get('/metrics', metricsHandler(peer))   // express or fastify
 * @throws BAD_ARGUMENTS, BAD_OPTIONS
 */
export function metricsHandler(peer: Pick<OpenedPeer, 'metrics'>, options: MetricsHandlerOptions = {}): MetricsHandler {
  if (typeof peer?.metrics !== 'function')
    throw new ZooKeeperError('BAD_ARGUMENTS', 'metricsHandler needs a peer, from await Peer.open()')
  checkMetricsOptions(options, ['labels', 'zookeeperPrefix'])
  const asked = { ...options, labels: { ...options.labels }, format: 'prometheus' } as const
  return async ({ method }, response) => {
    if (method !== 'GET' && method !== 'HEAD')
      return send(response, 405, { 'content-type': TEXT, allow: 'GET, HEAD' }, 'metrics are read with GET\n')
    return peer.metrics(asked).then(
      text => send(response, 200, { 'content-type': 'text/plain; version=0.0.4; charset=utf-8' }, text),
      (error: unknown) => send(response, 500, { 'content-type': TEXT }, `no metrics: ${String(error)}\n`),
    )
  }
}

async function send(response: NodeResponse | FastifyReply, status: number, own: Headers, body: string): Promise<void> {
  // A timeout of the application may have answered meanwhile.
  if (('raw' in response ? response.raw : response).headersSent) return
  const headers = { ...own, 'cache-control': 'no-store', 'x-content-type-options': 'nosniff' }
  if ('raw' in response) {
    response.code(status)
    response.headers(headers)
    // Fastify answers by itself when an async handler ends before its reply has left.
    await Promise.allSettled([response.send(body)])
  } else {
    response.writeHead(status, headers)
    response.end(body)
  }
}
