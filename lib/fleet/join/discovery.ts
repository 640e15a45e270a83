/**
 * Resolves the option `join` to addresses, without caching.
 * A name that fails does not hide the other seeds' addresses. The failure is reported, because it forbids a bootstrap.
 */

import { reasonOf } from '../../host/contracts/join-messages.ts'
import { nameIn, SEEDS_MAX, type SeedName, validateSeeds } from '../../host/options/join-options.ts'
import type { ResolvedPeerOptions } from '../../host/options/peer-options.ts'
import { DISCOVERY_MS } from '../../model/timing.ts'
import { bindContext } from '../../platform/async-context.ts'
import { FailureLog } from '../../platform/failure-log.ts'
import { guardLogger } from '../../platform/logger.ts'
import { aborted, within } from '../../platform/waits.ts'

/** The DNS lookup. Resolves with addresses of the transport, and settles when the signal aborts. */
export type LookUp = (name: SeedName, signal: AbortSignal) => Promise<readonly string[]>

export interface Discovered {
  readonly addresses: readonly string[]
  /** Why addresses may be missing. */
  readonly failure?: string | undefined
}

/** Never rejects. */
export type Discover = (signal: AbortSignal) => Promise<Discovered>

export function discoverer(
  { join, clock, transport, logger }: Pick<ResolvedPeerOptions, 'join' | 'clock' | 'transport' | 'logger'>,
  lookUp: LookUp,
): Discover {
  const find = join?.find
  if (find === undefined) return async () => ({ addresses: [] })
  const log = new FailureLog(clock, guardLogger(logger, {}, () => undefined).warn)
  const findSeeds = bindContext(async (signal: AbortSignal) => {
    try {
      return await find(signal)
    } catch (error) {
      if (!signal.aborted) log.write('the function of the option join failed', { error })
      throw error
    }
  })
  const discover: Discover = async signal => {
    const seeds = await Promise.race([findSeeds(signal), aborted(signal).then(() => [])])
    let failure = signal.aborted ? `no answer within ${DISCOVERY_MS} ms` : validateSeeds(seeds, transport!)
    if (failure !== undefined) return { addresses: [], failure }
    const addresses = new Set<string>()
    for (const result of await Promise.allSettled(seeds.map(seed => addressesOf(seed, lookUp, signal)))) {
      if (result.status === 'rejected') failure ??= reasonOf(result.reason)
      else for (const address of result.value) addresses.add(address)
    }
    if (addresses.size === 0) failure ??= 'it has found no address'
    if (addresses.size > SEEDS_MAX) failure ??= `it has found more than ${SEEDS_MAX} addresses`
    return { addresses: [...addresses].slice(0, SEEDS_MAX), failure }
  }
  return signal =>
    within(clock, DISCOVERY_MS, signal, discover).catch(error => ({ addresses: [], failure: reasonOf(error) }))
}

async function addressesOf(seed: string, lookUp: LookUp, signal: AbortSignal): Promise<readonly string[]> {
  const name = nameIn(seed)
  return name === undefined ? [seed] : lookUp(name, signal)
}
