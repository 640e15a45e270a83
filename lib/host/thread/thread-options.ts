/**
 * Prepares the options of `Peer.open` for the peer's thread. Data is copied, `logger` and `audit` get proxies, and the
 * transport is recreated. Any other option that contains code is rejected by name.
 */
import { type Blueprint, blueprintOf } from '../../../transports/blueprint.js'
import { ZooKeeperError } from '../../model/errors.js'
import type { PeerOptions } from '../options/peer-options.js'

export interface CrossingOptions {
  readonly data: PeerOptions
  readonly transport: Blueprint | undefined
  readonly hasLogger: boolean
  readonly hasAudit: boolean
  /** `join` is a function (relayed-join.ts). */
  readonly findsSeeds: boolean
}

/** Throws BAD_OPTIONS with all validation errors. */
export function crossingOptions(options: PeerOptions): CrossingOptions {
  const { transport, logger, audit, storage, clock, random, authSchemes = [], signal: _, ...data } = options
  const findsSeeds = typeof data.join === 'function'
  if (findsSeeds) delete data.join
  const blueprint = transport && blueprintOf(transport)
  const refused = [
    transport && !blueprint && 'transport (use tcp() or ipc())',
    storage && 'storage (use dataDir)',
    authSchemes.length > 0 && 'authSchemes',
    clock && 'clock',
    random && 'random',
    ...Object.entries(data).map(([name, value]) => !isData(value) && `${name} (use plain data)`),
  ].filter(Boolean)
  if (refused.length > 0) {
    const why = "thread: true cannot take the application's code to the peer's thread"
    throw new ZooKeeperError('BAD_OPTIONS', `${why}: ${refused.join(', ')}`)
  }
  return { data, transport: blueprint, hasLogger: logger !== undefined, hasAudit: audit !== undefined, findsSeeds }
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
