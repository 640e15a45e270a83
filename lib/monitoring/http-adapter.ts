/** Hides the differences between node:http, express and fastify from the handlers. It imports none of them. */
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http'

/** A response of node:http or express, or a reply of fastify. */
export type HttpResponse =
  | {
      readonly headersSent?: boolean
      writeHead(status: number, headers: Record<string, string>): unknown
      end?(body: string): unknown
    }
  | {
      readonly raw?: { readonly headersSent: boolean }
      code(status: number): unknown
      headers?(headers: Record<string, string>): unknown
      send?(body: string): unknown
    }

interface FastifyReply {
  code(status: number): FastifyReply | undefined
  headers(headers: Record<string, string>): FastifyReply | undefined
  send(body: string): unknown
}

/**
 * Sends a whole response that no cache keeps. An async handler must await the result: fastify sends an empty reply if
 * the handler ends before the reply has left.
 */
export function respond(response: HttpResponse, status: number, own: Record<string, string>, body: string): unknown {
  const headers = { ...own, 'cache-control': 'no-store', 'x-content-type-options': 'nosniff' }
  // The frameworks' methods chain. An application's own wrapper of them may return nothing.
  if ('writeHead' in response) return ((response.writeHead(status, headers) ?? response) as ServerResponse).end(body)
  const reply = response as FastifyReply
  return ((reply.code(status) ?? reply).headers(headers) ?? reply).send(body)
}

/**
 * For a handler that answers after it has returned. Fastify would send an empty 200 meanwhile if the application calls
 * the handler from an async function, so the answer bypasses its reply.
 */
export function forLater(response: HttpResponse): HttpResponse {
  if (!('hijack' in response)) return response
  const reply = response as unknown as { raw: ServerResponse; hijack(): unknown; getHeaders(): OutgoingHttpHeaders }
  reply.hijack()
  if (!reply.raw.headersSent)
    for (const [name, value] of Object.entries(reply.getHeaders())) reply.raw.setHeader(name, value ?? '')
  return reply.raw
}

export function isSent(response: HttpResponse): boolean {
  return ('writeHead' in response ? response : response.raw)?.headersSent === true
}

export function isRead({ method }: { readonly method?: string | undefined }): boolean {
  return method === 'GET' || method === 'HEAD'
}

/** A request of node:http, express or fastify. */
export type RawRequest = IncomingMessage | { readonly raw: IncomingMessage; readonly body?: unknown }
/** A response of node:http or express, or a reply of fastify, for a route that writes to the socket itself. */
export type RawResponse = ServerResponse | { readonly raw: ServerResponse; hijack(): unknown }

/** The objects of node:http, for a handler that streams. `body` is set if the framework has read it. */
export function takeOver(request: RawRequest, response: RawResponse) {
  if ('hijack' in response) response.hijack()
  return {
    incoming: 'raw' in request ? request.raw : request,
    outgoing: 'hijack' in response ? response.raw : response,
    body: (request as { readonly body?: unknown }).body,
  }
}
