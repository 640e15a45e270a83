/** Notices a member whose address is loopback on its own machine, while other members are elsewhere. */
import { lookup } from 'node:dns/promises'
import { isIP } from 'node:net'
import { isLoopback } from '../../transports/tcp/tcp-address.ts'
import { systemClock } from '../platform/clock.ts'
import type { Logger } from '../platform/logger.ts'
import { awaitAtMost } from '../platform/waits.ts'
import { parseSeeds } from './peer-variables.ts'
import type { Variables } from './variables.ts'

/** What the hosts file of Debian and Ubuntu gives the machine's own name. */
const OF_DEBIAN = '127.0.1.1'
const LOOKUP_MS = 1000
/** Each look-up takes a thread of libuv's pool. */
export const SEEDS_MAX = 3

type Resolve = (host: string) => Promise<readonly string[]>

/** The interface at which the others reach this member. Undefined if that is `VIVARIUM_LISTEN` or its address. */
export async function reachableHost(
  variables: Variables,
  logger: Pick<Logger, 'warn'>,
  resolve: Resolve = addressesOf,
): Promise<string | undefined> {
  const address = variables.text('VIVARIUM_ADDRESS')
  if (address === undefined || (variables.has('VIVARIUM_LISTEN') && !isLoopback(address))) return undefined
  const own = await resolve(address)
  if (own.length === 0 || !own.every(isLoopback)) return undefined
  const hosts = [...new Set(parseSeeds(variables).flatMap(seed => (seed && seed.host !== address ? seed.host : [])))]
  const seeds = await Promise.all(hosts.slice(0, SEEDS_MAX).map(resolve))
  const isElsewhere = (found: readonly string[]) => (found.length > 0 ? !found.some(isLoopback) : own[0] === OF_DEBIAN)
  if (!seeds.some(isElsewhere)) return undefined
  if (isLoopback(address)) {
    logger.warn(`VIVARIUM_ADDRESS is the loopback address ${address}, which members on other machines cannot reach`)
    return undefined
  }
  logger.warn(
    `VIVARIUM_ADDRESS names ${address}, which is the loopback address ${own[0]} on this machine. ` +
      'This member listens at all interfaces, so that the others reach it. Set VIVARIUM_LISTEN to choose one',
  )
  return '::'
}

/** Empty if the name does not resolve in time. The transport reports that. */
export async function addressesOf(host: string): Promise<readonly string[]> {
  if (isIP(host) !== 0) return [host]
  const finding = lookup(host, { all: true }).catch(() => [])
  const found = await awaitAtMost(systemClock(), { ms: LOOKUP_MS }, finding, () => [])
  return found.map(({ address }) => address)
}
