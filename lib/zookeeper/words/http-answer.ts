/** Sends an answer of the AdminServer as a whole, with its length. */
import type { ServerResponse } from 'node:http'
import { type JsonObject, jsonText } from './json-text.js'

export function answer(response: ServerResponse, status: number, type?: string, text = ''): void {
  response.writeHead(status, { ...(type && { 'content-type': type }), 'content-length': Buffer.byteLength(text) })
  response.end(text)
}

export function answerJson(response: ServerResponse, status: number, value: JsonObject): void {
  answer(response, status, 'application/json', jsonText(value))
}
