/**
 * Prepares values for the other thread. A structured clone drops an error's class and fields, including `code`, and
 * throws on a function. `pack` keeps the class and the fields, and never throws.
 */

import type { StatusReport } from '../host/status/status-report.ts'
import { ZooKeeperError } from '../model/errors.ts'

export type Packed =
  | { readonly value: unknown }
  | { readonly items: readonly Packed[] }
  | { readonly isOurs: boolean; readonly properties: readonly (readonly [string, Packed, enumerable: boolean])[] }

export type PackedStatus = Omit<StatusReport, 'error'> & { readonly error: Packed }

/** Causes may form a cycle. */
const CAUSES_MAX = 8

export function pack(value: unknown, depth = 0): Packed {
  if (Array.isArray(value) && value.some(each => each instanceof Error) && depth < CAUSES_MAX)
    return { items: value.map(each => pack(each, depth + 1)) }
  if (!(value instanceof Error)) return { value: cloned(value) }
  if (depth === CAUSES_MAX) return { value: String(value) }
  const shown = Object.keys(value)
  const names = new Set(['name', 'message', ...Object.getOwnPropertyNames(value)])
  return {
    isOurs: value instanceof ZooKeeperError,
    properties: [...names].map(name => [name, pack(Reflect.get(value, name), depth + 1), shown.includes(name)]),
  }
}

export function unpack<T = unknown>(packed: Packed): T {
  if ('value' in packed) return packed.value as T
  if ('items' in packed) return packed.items.map(each => unpack(each)) as T
  const error = packed.isOurs ? new ZooKeeperError('INTERNAL', '') : new Error()
  for (const [name, value, enumerable] of packed.properties)
    Object.defineProperty(error, name, { value: unpack(value), enumerable, configurable: true, writable: true })
  return error as T
}

export function packStatus(status: StatusReport): PackedStatus {
  return { ...status, error: pack(status.error) }
}

export function unpackStatus(status: PackedStatus): StatusReport {
  return { ...status, error: unpack(status.error) }
}

function cloned(value: unknown): unknown {
  try {
    return structuredClone(value)
  } catch {
    return Object.prototype.toString.call(value)
  }
}
