/** The networks of this machine, and the choice of the address that other machines most likely reach. */
import { existsSync, readFileSync } from 'node:fs'
import { BlockList, isIP, isIPv6 } from 'node:net'
import { constants, networkInterfaces } from 'node:os'
import { ZooKeeperError } from '../../lib/model/errors.ts'

export interface OwnAddress {
  readonly address: string
  /** Of the interface. */
  readonly name: string
  /** Such as `10.0.0.7/24`. */
  readonly cidr: string
  readonly isLoopback: boolean
}

export interface DefaultRoute {
  /** Of the interface. */
  readonly name: string
  readonly gateway: string
}

/** The bridges of a host to its own containers and virtual machines, and the dummies of Kubernetes. */
const HOST_ONLY = /^(?:docker|br-[\da-f]{12}$|podman|cni|virbr|lx[cd]br|incusbr|vboxnet|vmnet|kube-|nodelocaldns)/
/** VirtualBox and QEMU give this address to every virtual machine, with the default route. */
const OF_EVERY_VM = '10.0.2.15'
/** The flag of an address in /proc/net/if_inet6. */
const IFA_F_TEMPORARY = 1

/** Undefined if a sandbox hides them, as systemd's `RestrictAddressFamilies` does. Throws without a free descriptor. */
export function visibleInterfaces(): ReturnType<typeof networkInterfaces> | undefined {
  try {
    return networkInterfaces()
  } catch (error) {
    const { EMFILE, ENFILE } = constants.errno
    // Only the number of this error is right. Its code is the same for all causes.
    if ([EMFILE, ENFILE].includes(Math.abs((error as NodeJS.ErrnoException).errno ?? 0))) throw error
    return undefined
  }
}

/** Without link-local addresses. Temporary ones come last. Throws BAD_OPTIONS if a sandbox hides them. */
export function ownAddresses(): OwnAddress[] {
  const interfaces = visibleInterfaces()
  if (interfaces === undefined)
    throw new ZooKeeperError(
      'BAD_OPTIONS',
      'this process may not list the addresses of its machine. Set VIVARIUM_ADDRESS to an address or a host name. ' +
        'Or, in a unit of systemd, add AF_NETLINK to RestrictAddressFamilies',
    )
  const own = Object.entries(interfaces)
    .flatMap(([name, all = []]) =>
      all.map(({ address, cidr, internal }) => ({ address, name, cidr: cidr ?? '', isLoopback: internal })),
    )
    .filter(({ address }) => !address.startsWith('169.254.') && !address.startsWith('fe80:'))
  return own.some(({ address, isLoopback }) => !isLoopback && isIPv6(address)) ? temporaryLast(own) : own
}

/**
 * Linux lists the addresses of IPv6's privacy extensions first, and deletes each after some days.
 * @param read gives the text of a file in /proc/net
 */
export function temporaryLast(own: readonly OwnAddress[], read: (file: string) => string = readTable): OwnAddress[] {
  const temporary = new BlockList()
  for (const line of read('if_inet6').split('\n')) {
    const [hex = '', , , , flags] = line.split(/\s+/)
    if (Number(`0x${flags}`) & IFA_F_TEMPORARY) temporary.addAddress(version6Of(hex), 'ipv6')
  }
  const rankOf = ({ address }: OwnAddress) => Number(isIPv6(address) && temporary.check(address, 'ipv6'))
  return [...own].sort((a, b) => rankOf(a) - rankOf(b))
}

/** Those that another machine may reach. */
export function outerAddresses(own: readonly OwnAddress[] = ownAddresses()): string[] {
  return [...new Set(own.flatMap(({ address, isLoopback }) => (isLoopback ? [] : address)))]
}

/** @example isSubnet('10.0.0.0/16') && isSubnet('fd00::/8') */
export function isSubnet(text: string): boolean {
  const [, address = '', bits] = /^([^/%]+)\/(\d{1,3})$/.exec(text) ?? []
  return isIP(address) !== 0 && Number(bits) <= (isIPv6(address) ? 128 : 32)
}

/** Whether a name needs the list of addresses. Linux shows its interfaces also where a sandbox hides that list. */
export function isNetwork(name: string): boolean {
  return isSubnet(name) || existsSync(`/sys/class/net/${name}/ifindex`)
}

/** The first address in a subnet or on an interface, if any: IPv4 before IPv6, and loopback last. */
export function addressIn(network: string, own: readonly OwnAddress[] = ownAddresses()): string | undefined {
  const found = own.filter(({ name, address }) => name === network || contains(network, address))
  const rankOf = ({ isLoopback, address }: OwnAddress) => (isLoopback ? 2 : 0) + (isIPv6(address) ? 1 : 0)
  return found.sort((a, b) => rankOf(a) - rankOf(b))[0]?.address
}

/**
 * The address that the others most likely reach. Among equals, replicas choose the same network by sorting.
 * The order of the interfaces does not count, because it can differ between the containers of one service.
 * @param others the known addresses of other members
 */
export function likeliestAddress(
  own: readonly OwnAddress[],
  others: readonly string[],
  routes: readonly DefaultRoute[],
): string | undefined {
  const preferences: ((each: OwnAddress) => boolean)[] = [
    ({ address }) => others.includes(address),
    ({ cidr }) => others.some(other => contains(cidr, other)),
    ({ name, address }) => !HOST_ONLY.test(name) && address !== OF_EVERY_VM,
    ...routes.flatMap(route => [
      ({ name }: OwnAddress) => name === route.name,
      ({ cidr }: OwnAddress) => contains(cidr, route.gateway),
    ]),
  ]
  const left = preferences.reduce((all, prefers) => (all.some(prefers) ? all.filter(prefers) : all), own)
  const [lowest = ''] = left.map(({ address }) => address).sort()
  // The first address of a network is its primary one. A later one may move to another machine.
  return left.find(({ cidr, address }) => address === lowest || contains(cidr, lowest))?.address
}

/**
 * IPv4 before IPv6, and the lowest metric first. Empty outside Linux.
 * @param read gives the text of a file in /proc/net
 */
export function defaultRoutes(read: (file: string) => string = readTable): DefaultRoute[] {
  const rows = (file: string) =>
    read(file)
      .split('\n')
      .map(line => line.trim().split(/\s+/))
  const ofVersion4 = rows('route').flatMap(([name = '', , gateway = '', , , , metric, mask]) =>
    mask === '00000000' ? { name, gateway: version4Of(gateway), metric: Number(metric) } : [],
  )
  const ofVersion6 = rows('ipv6_route').flatMap(([, bits, , , gateway = '', metric, , , , name = '']) =>
    bits === '00' ? { name, gateway: version6Of(gateway), metric: Number(`0x${metric}`) } : [],
  )
  return [ofVersion4, ofVersion6].flatMap(routes => routes.sort((a, b) => a.metric - b.metric))
}

/** The kernel prints the four bytes as one number, in the byte order of this machine. */
function version4Of(hex: string): string {
  return new Uint8Array(Uint32Array.of(Number(`0x${hex}`)).buffer).join('.')
}

function version6Of(hex: string): string {
  return hex.replace(/.{4}(?!$)/g, '$&:')
}

function readTable(file: string): string {
  try {
    return readFileSync(`/proc/net/${file}`, 'utf8')
  } catch {
    return ''
  }
}

export function contains(subnet: string, address: string): boolean {
  const [base = '', bits] = subnet.split('/')
  if (!isSubnet(subnet) || isIP(base) !== isIP(address)) return false
  const [list, family] = [new BlockList(), isIPv6(base) ? 'ipv6' : 'ipv4'] as const
  list.addSubnet(base, Number(bits), family)
  return list.check(address, family)
}
