import { expect } from 'chai'
import { chosenAddress, movableAddress } from '../../../lib/start/own-network.ts'
import { Variables } from '../../../lib/start/variables.ts'
import {
  addressIn,
  type DefaultRoute,
  defaultRoutes,
  likeliestAddress,
  temporaryLast,
} from '../../../transports/tcp/own-networks.ts'
import { Heard } from '../../support/refusal.ts'

const names = new Map([
  ['tasks.shop', ['10.0.1.9']],
  ['lan', ['203.0.113.1']],
])

/** @param interfaces such as `eth0 10.0.0.7/24` */
function addressesOn(interfaces: readonly string[]) {
  return ['lo 127.0.0.1/8', ...interfaces].map(each => {
    const [name, cidr] = each.split(' ') as [string, string]
    return { name, cidr, address: cidr.split('/')[0]!, isLoopback: name === 'lo' }
  })
}

async function choice(interfaces: readonly string[], env: object = {}, routes: readonly DefaultRoute[] = []) {
  const variables = new Variables({ VIVARIUM_STORE: 's3://bucket/shop', ...env })
  const address = await chosenAddress(variables, new Heard(), {
    ownAddresses: () => addressesOn(interfaces),
    defaultRoutes: () => routes,
    addressesOf: async host => names.get(host) ?? [],
  })
  variables.throwIfRefused()
  return address
}

describe('the address of a member on several networks', () => {
  const two = ['eth0 10.0.1.7/24', 'eth1 172.18.0.2/16']
  const byEth1 = [{ name: 'eth1', gateway: '172.18.0.1' }]

  it('is on the default route, also among the addresses of one interface', async () => {
    expect(await choice(two, {}, byEth1)).to.equal('172.18.0.2')
    expect(await choice(['eth1 10.0.1.7/24', 'eth1 172.18.0.2/16'], {}, byEth1)).to.equal('172.18.0.2')
  })

  it('is rather on the network of the seeds, or where the member listens', async () => {
    expect(await choice(two, { VIVARIUM_JOIN: 'dns://tasks.shop:2888' }, byEth1)).to.equal('10.0.1.7')
    expect(await choice(two, { VIVARIUM_LISTEN: '10.0.1.7' }, byEth1)).to.equal('10.0.1.7')
  })

  it('is on the same network for replicas whose interfaces have another order', async () => {
    expect(await choice(['eth0 172.19.0.2/16', 'eth1 172.18.0.3/16'])).to.equal('172.18.0.3')
    expect(await choice(['eth0 172.18.0.2/16', 'eth1 172.19.0.3/16'])).to.equal('172.18.0.2')
    expect(await choice(['eth0 fd02::2/64', 'eth1 fd01::2/64'])).to.equal('fd01::2')
  })

  it('is none that every host has, and no secondary one', async () => {
    const shared = 'eth1 192.168.56.4/24'
    for (const other of ['docker0 172.17.0.1/16', 'br-0123456789ab 172.18.0.1/16', 'eth0 10.0.2.15/24'])
      expect(await choice([other, shared], {}, [{ name: 'eth0', gateway: '10.0.2.2' }])).to.equal('192.168.56.4')
    expect(await choice([shared, 'eth1 192.168.56.100/32'])).to.equal('192.168.56.4')
  })

  it('follows the routing tables of Linux, by their metrics', () => {
    const zero = '0'.repeat(32)
    const route = [
      'Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT',
      'wlan0\t00000000\t0101A8C0\t0003\t0\t0\t600\t00000000\t0\t0\t0',
      'eth0\t000200C0\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0',
      'eth0\t00000000\t010200C0\t0003\t0\t0\t100\t00000000\t0\t0\t0',
    ].join('\n')
    const ofVersion6 = `${zero} 00 ${zero} 00 fd01${'0'.repeat(27)}1 00000400 00000001 00000000 00000003     eth1\n`
    const routes = defaultRoutes(file => (file === 'route' ? route : ofVersion6))
    expect(routes.map(({ name, gateway }) => `${name} ${gateway}`)).to.deep.equal([
      'eth0 192.0.2.1',
      'wlan0 192.168.1.1',
      'eth1 fd01:0000:0000:0000:0000:0000:0000:0001',
    ])
  })
})

describe('VIVARIUM_ADDRESS', () => {
  const own = ['eth0 fd01::2/64', 'eth0 10.0.1.7/24', 'wg0 fd02::2/64', 'lan 192.168.0.2/24']

  for (const [VIVARIUM_ADDRESS, address] of [
    ['10.0.0.0/8', '10.0.1.7'],
    ['192.168.0.77/24', '192.168.0.2'],
    ['fd02::/16', 'fd02::2'],
    ['0.0.0.0/0', '10.0.1.7'],
    ['::/0', 'fd01::2'],
    ['eth0', '10.0.1.7'],
    ['wg0', 'fd02::2'],
    ['lo', '127.0.0.1'],
    ['shop-0', undefined],
    ['lan', undefined],
  ])
    it(`takes ${VIVARIUM_ADDRESS} for ${address ?? 'a host name'}`, async () => {
      expect(await choice(own, { VIVARIUM_ADDRESS })).to.equal(address)
    })

  it('refuses a subnet in which the machine has no address', async () => {
    const error = await choice(own, { VIVARIUM_ADDRESS: '10.9.0.0/16' }).catch(error => error)
    expect(error.code).to.equal('BAD_OPTIONS')
    expect(error.message).to.include('subnet 10.9.0.0/16').and.include('10.0.1.7/24 (eth0)')
  })
})

describe('the address that a member has chosen', () => {
  /** @param later the interfaces after the choice. Undefined if they cannot be listed. */
  function movable(later: readonly string[] | undefined, env: object = {}, first = '10.0.1.7') {
    let interfaces: readonly string[] | undefined = ['eth0 10.0.1.7/24', 'eth1 172.18.0.2/16']
    const networks = {
      ownAddresses: () => addressesOn(interfaces!),
      defaultRoutes: () => [],
      addressesOf: async () => [],
    }
    const address = movableAddress(first, new Variables({ VIVARIUM_STORE: 's3://bucket/shop', ...env }), networks)
    interfaces = later
    return address
  }

  it('gives way to a new one, above all in the same network', () => {
    const address = movable(['eth1 172.18.0.2/16', 'eth2 10.0.0.3/24', 'eth3 10.0.1.9/24'])!
    expect([address.isHeld(), address.renew(), address.current, address.isHeld()]).to.eql([
      false,
      true,
      '10.0.1.9',
      true,
    ])
    expect(movable(['eth0 192.168.0.3/24'])!.next()).to.equal('192.168.0.3')
  })

  it('does not give way to one of another interface and subnet, as of a bridge or a VPN', () => {
    const address = movable(['docker0 172.17.0.1/16', 'tun0 10.8.0.2/24'])!
    expect([address.next(), address.hasGained()]).to.eql([undefined, true])
  })

  it('stays while the machine has it, or cannot list its addresses', () => {
    for (const address of [movable(['eth0 10.0.1.7/24', 'eth2 10.0.1.2/24'])!, movable(undefined)!])
      expect([address.isHeld(), address.renew(), address.current]).to.eql([true, true, '10.0.1.7'])
  })

  it('does not give way to one that it has passed over, or to another version of IP', () => {
    const address = movable(['eth1 172.18.0.2/16', 'eth2 fd00::2/64'])!
    expect([address.next(), address.renew(), address.current]).to.eql([undefined, false, '10.0.1.7'])
    expect(address.hasGained()).to.equal(false)
  })

  it('remains in the subnet of VIVARIUM_ADDRESS', () => {
    const env = { VIVARIUM_ADDRESS: '10.0.1.0/24' }
    expect(movable(['eth2 10.0.0.3/24'], env)!.next()).to.equal(undefined)
    expect(movable(['eth2 10.0.0.3/24', 'eth3 10.0.1.9/24'], env)!.next()).to.equal('10.0.1.9')
  })

  it('stays if all seeds have it, however they spell it', () => {
    expect(movable([], { VIVARIUM_JOIN: '10.0.1.7:2888,10.0.1.7:2889' })).to.equal(undefined)
    expect(movable([], { VIVARIUM_JOIN: '[FD00:0::7]:2888' }, 'fd00::7')).to.equal(undefined)
    for (const VIVARIUM_JOIN of ['10.0.1.7:2888,10.0.1.8:2888', 'dns://peers:2888', ''])
      expect(movable([], { VIVARIUM_JOIN })).to.not.equal(undefined)
  })

  it('is a temporary one of IPv6 only if there is no other', () => {
    const table = [
      'fd00000100000000aaaabbbbccccdddd 02 40 00 01     eth0',
      'fd000001000000000000000000000007 02 40 00 82     eth0',
      'fd00000200000000aaaabbbbccccdddd 103 40 00 21     eth1\n',
    ].join('\n')
    const listed = ['eth0 fd00:1::aaaa:bbbb:cccc:dddd/64', 'eth0 fd00:1::7/64', 'eth1 fd00:2::aaaa:bbbb:cccc:dddd/64']
    const own = temporaryLast(addressesOn(listed), () => table)
    const chosen = [addressIn('fd00:1::/64', own), addressIn('eth0', own), likeliestAddress(own.slice(1), [], [])]
    expect(chosen).to.eql(Array(3).fill('fd00:1::7'))
    expect(addressIn('eth1', own)).to.equal('fd00:2::aaaa:bbbb:cccc:dddd')
    expect(temporaryLast(addressesOn(listed), () => '')).to.eql(addressesOn(listed))
  })

  it('is none that the variables give, and not loopback', () => {
    expect(movable([], { VIVARIUM_ADDRESS: '10.0.1.7' })).to.equal(undefined)
    expect(movable([], { VIVARIUM_ADDRESS: 'Shop-0' }, 'shop-0')).to.equal(undefined)
    expect(movable([], { VIVARIUM_LISTEN: '10.0.1.7' })).to.equal(undefined)
    expect(movable([], {}, '127.0.0.1')).to.equal(undefined)
    expect(movable([], { VIVARIUM_LISTEN: '0.0.0.0' })).to.not.equal(undefined)
  })
})
