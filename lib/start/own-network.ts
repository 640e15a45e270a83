/** Finds the address of a member from a subnet or an interface in `VIVARIUM_ADDRESS`, or among several networks. */

import { isIP } from 'node:net'
import {
  addressIn,
  contains,
  type DefaultRoute,
  defaultRoutes,
  isNetwork,
  isSubnet,
  likeliestAddress,
  type OwnAddress,
  outerAddresses,
  ownAddresses,
} from '../../transports/tcp/own-networks.ts'
import { isLoopback, isWildcard } from '../../transports/tcp/tcp-address.ts'
import type { Logger } from '../platform/logger.ts'
import { attempt } from './files.ts'
import { addressesOf, SEEDS_MAX } from './own-name.ts'
import { defaultAddresses, parseSeeds } from './peer-variables.ts'
import type { Variables } from './variables.ts'

export interface Networks {
  ownAddresses(): readonly OwnAddress[]
  defaultRoutes(): readonly DefaultRoute[]
  /** Empty for a name that does not resolve. */
  addressesOf(host: string): Promise<readonly string[]>
}

/** An address that the member has chosen itself, so it may choose again. */
export interface MovableAddress {
  readonly current: string
  isHeld(): boolean
  /** Whether the machine has got an address since the last choice, in any network. */
  hasGained(): boolean
  /** Such an address in the same subnet or on the same interface. */
  next(): string | undefined
  /** Takes the next address if the current one is gone. False if the machine has neither. */
  renew(): boolean
}

const systemNetworks: Networks = { ownAddresses, defaultRoutes, addressesOf }

/** Undefined if the variables name the address, or if there is nothing to choose from. */
export async function chosenAddress(
  variables: Variables,
  logger: Pick<Logger, 'info'>,
  networks = systemNetworks,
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

/** Undefined for loopback, for an address or a host that the variables name, and for the address of all seeds. */
export function movableAddress(
  first: string,
  variables: Variables,
  networks = systemNetworks,
): MovableAddress | undefined {
  const [named, listened] = [variables.text('VIVARIUM_ADDRESS'), variables.text('VIVARIUM_LISTEN')]
  const isGiven = isIP(first) === 0 || isIP(named ?? '') !== 0 || hasAllSeeds(first, variables)
  if (isGiven || isLoopback(first) || (listened !== undefined && !isWildcard(listened))) return undefined
  // The list fails while the process has no free descriptor, which says nothing about the address.
  const list = () => attempt(networks.ownAddresses)
  let [current, known] = [first, list() ?? []]
  const isHeld = () => list()?.some(({ address }) => address === current) ?? true
  const isNew = ({ address }: OwnAddress) => !known.some(each => each.address === address)
  const gained = () =>
    (list() ?? []).filter(each => !each.isLoopback && isIP(each.address) === isIP(current) && isNew(each))
  // An address that the member has passed over belongs to another network. So may one that a VPN or a bridge has added.
  const next = () => {
    const former = known.find(({ address }) => address === current)
    if (named !== undefined) return addressIn(named, gained())
    return former && (addressIn(former.cidr, gained()) ?? addressIn(former.name, gained()))
  }
  return {
    get current() {
      return current
    },
    isHeld,
    hasGained: () => gained().length > 0,
    next,
    renew() {
      if (isHeld()) return true
      const address = next()
      if (address !== undefined) [current, known] = [address, list() ?? []]
      return address !== undefined
    },
  }
}

/** After a move from such an address, no seed would be left. */
function hasAllSeeds(address: string, variables: Variables): boolean {
  const seeds = parseSeeds(variables)
  // An IPv6 address has many spellings.
  const own = `${address}/${isIP(address) === 6 ? 128 : 32}`
  return seeds.length > 0 && seeds.every(seed => seed !== undefined && contains(own, seed.host))
}

async function inNamedNetwork(named: string, variables: Variables, networks: Networks): Promise<string | undefined> {
  // Some sandboxes hide the interfaces, and a host name needs none.
  const needsList = isSubnet(named) || (isNetwork(named) && (await networks.addressesOf(named)).length === 0)
  const own = needsList ? networks.ownAddresses() : (attempt(networks.ownAddresses) ?? [])
  const address = addressIn(named, own)
  // A host may have the name of an interface.
  if (!isSubnet(named)) return address && (await networks.addressesOf(named)).length === 0 ? address : undefined
  if (address === undefined) {
    const all = own.map(({ name, cidr }) => `${cidr} (${name})`).join(', ')
    variables.refuse(`VIVARIUM_ADDRESS names the subnet ${named}, but this machine has only the addresses ${all}`)
  }
  return address
}
