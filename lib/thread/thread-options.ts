/**
 * Prepares the options of `Peer.open` for the peer's thread. Data is copied, `logger` and `audit` get proxies, and the
 * transport is recreated. Any other option that contains code is rejected by name.
 */
import { type Blueprint, blueprintOf } from '../../transports/blueprint.ts'
import type { PeerOptions } from '../host/options/peer-options.ts'
import { ZooKeeperError } from '../model/errors.ts'

export interface CrossingOptions {
  readonly data: PeerOptions
  readonly transport: Blueprint | undefined
  readonly hasLogger: boolean
  readonly hasAudit: boolean
  /** `join` is a function (relayed-join.ts). */
  readonly findsSeeds: boolean
  /** The program has not asked for a thread, so it must notice as little as possible. */
  readonly byDefault: boolean
}

/** Throws BAD_OPTIONS with all validation errors. */
export function crossingOptions(options: PeerOptions, byDefault: boolean): CrossingOptions {
  // `toStrictEqual` and `instanceof` would fail on the results of calls.
  if (byDefault && !(globalThis.structuredClone?.({}) instanceof Object))
    throw new ZooKeeperError('BAD_OPTIONS', "messages of a thread are foreign objects in a vm context, such as Jest's")
  const { transport, logger, audit, storage, clock, random, authSchemes = [], signal: _, store, ...rest } = options
  const data = { ...rest, ...(typeof store === 'string' && { store }) }
  const findsSeeds = typeof data.join === 'function'
  if (findsSeeds) delete data.join
  const blueprint = transport && blueprintOf(transport)
  const crosses = (value: unknown) => isData(value) && (!byDefault || isPlain(value))
  const refused = [
    transport && !blueprint && 'transport (use tcp() or ipc())',
    storage && 'storage (use dataDir)',
    typeof store === 'object' && 'store (use a URL)',
    authSchemes.length > 0 && 'authSchemes',
    clock && 'clock',
    random && 'random',
    ...Object.entries(data).map(([name, value]) => !crosses(value) && `${name} (use plain data)`),
  ].filter(Boolean)
  if (refused.length > 0) {
    const why = "thread: true cannot take the application's code to the peer's thread"
    throw new ZooKeeperError('BAD_OPTIONS', `${why}: ${refused.join(', ')}`)
  }
  const [hasLogger, hasAudit] = [logger !== undefined, audit !== undefined]
  return { data, transport: blueprint, hasLogger, hasAudit, findsSeeds, byDefault }
}

/** For options that are passed after opening. Throws BAD_OPTIONS. */
export function crossingCopy<T>(name: string, value: T): T {
  if (isData(value)) return structuredClone(value)
  throw new ZooKeeperError('BAD_OPTIONS', `${name} must be plain data with thread: true`)
}

function isData(value: unknown): boolean {
  try {
    structuredClone(value)
    return true
  } catch {
    return false
  }
}

/** A structured clone of an instance silently lacks its methods, getters and private fields. */
function isPlain(value: unknown, outer: readonly unknown[] = []): boolean {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return true
  const prototype = Object.getPrototypeOf(value)
  const isInstance = !Array.isArray(value) && prototype !== null && prototype !== Object.prototype
  return !isInstance && !outer.includes(value) && Object.values(value).every(each => isPlain(each, [...outer, value]))
}
