/** Finds the address of a member from a subnet or an interface in `VIVARIUM_ADDRESS`, or among several networks. */

import { isIP } from 'node:net'
import {
  addressIn,
  type DefaultRoute,
  defaultRoutes,
  isSubnet,
  likeliestAddress,
  type OwnAddress,
  outerAddresses,
  ownAddresses,
} from '../../transports/tcp/own-networks.js'
import type { Logger } from '../platform/logger.js'
import { attempt } from './files.js'
import { addressesOf, SEEDS_MAX } from './own-name.js'
import { defaultAddresses, parseSeeds } from './peer-variables.js'
import type { Variables } from './variables.js'

export interface Networks {
  ownAddresses(): readonly OwnAddress[]
  defaultRoutes(): readonly DefaultRoute[]
  /** Empty for a name that does not resolve. */
  addressesOf(host: string): Promise<readonly string[]>
}

/** Undefined if the variables name the address, or if there is nothing to choose from. */
export async function chosenAddress(
  variables: Variables,
  logger: Pick<Logger, 'info'>,
  networks: Networks = { ownAddresses, defaultRoutes, addressesOf },
): Promise<string | undefined> {
  const named = variables.text('VIVARIUM_ADDRESS')
  if (named !== undefined) return isIP(named) === 0 ? inNamedNetwork(named, variables, networks) : undefined
  const candidates = defaultAddresses(variables, () => outerAddresses(networks.ownAddresses()))
  if (candidates.length < 2) return undefined
  const listened = variables.text('VIVARIUM_LISTEN')
  if (listened !== undefined && candidates.includes(listened)) return listened
  const seeds = parseSeeds(variables).flatMap(seed => seed?.host ?? [])
  const others = (await Promise.all(seeds.slice(0, SEEDS_MAX).map(networks.addressesOf))).flat()
  const own = networks.ownAddresses().filter(({ address }) => candidates.includes(address))
  const address = likeliestAddress(own, others, networks.defaultRoutes())
  logger.info(
    `this machine has the addresses ${candidates.join(', ')}, and this member uses ${address}. ` +
      'If the others cannot reach it there, set VIVARIUM_ADDRESS to the subnet that they share',
  )
  return address
}

async function inNamedNetwork(named: string, variables: Variables, networks: Networks): Promise<string | undefined> {
  // Some sandboxes hide the interfaces, and a host name needs none.
  const own = attempt(networks.ownAddresses) ?? []
  const address = addressIn(named, own)
  // A host may have the name of an interface.
  if (!isSubnet(named)) return address && (await networks.addressesOf(named)).length === 0 ? address : undefined
  if (address === undefined) {
    const all = own.map(({ name, cidr }) => `${cidr} (${name})`).join(', ')
    variables.refuse(`VIVARIUM_ADDRESS names the subnet ${named}, but this machine has only the addresses ${all}`)
  }
  return address
}
