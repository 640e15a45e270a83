/**
 * Formats JSON like ZooKeeper's AdminServer. 64-bit numbers such as session ids are written in full, which
 * `JSON.stringify` cannot do.
 */

import type { ServerResponse } from 'node:http'
import { Fraction } from './word-text.ts'

type Json = null | boolean | number | bigint | string | Fraction | readonly Json[] | JsonObject
export interface JsonObject {
  readonly [name: string]: Json
}

/** @example jsonText({ a: 1, b: [] }) // '{\n  "a" : 1,\n  "b" : [ ]\n}' */
function jsonText(value: Json, indent = ''): string {
  if (typeof value === 'string') return JSON.stringify(value)
  if (value === null || typeof value !== 'object' || value instanceof Fraction) return String(value)
  if (isList(value)) return value.length === 0 ? '[ ]' : `[ ${value.map(each => jsonText(each, indent)).join(', ')} ]`
  const inner = `${indent}  `
  const fields = Object.entries(value).map(
    ([name, each]) => `${inner}${JSON.stringify(name)} : ${jsonText(each, inner)}`,
  )
  return fields.length === 0 ? '{ }' : `{\n${fields.join(',\n')}\n${indent}}`
}

/** `Array.isArray` alone does not distinguish a readonly list from an object. */
function isList(value: readonly Json[] | JsonObject): value is readonly Json[] {
  return Array.isArray(value)
}

/** Sends a complete HTTP response, with its content length. */
export function answer(response: ServerResponse, status: number, type?: string, text = ''): void {
  response.writeHead(status, { ...(type && { 'content-type': type }), 'content-length': Buffer.byteLength(text) })
  response.end(text)
}

export function answerJson(response: ServerResponse, status: number, value: JsonObject): void {
  answer(response, status, 'application/json', jsonText(value))
}
