/** Runs inside namespaces. Prints the addresses that the instances of a bus on three machines find for themselves. */
import { namespaces, prepareInside } from '../network/namespaces.ts'
import { allLinked, Instance, memberVariables } from './instances.ts'

async function hostsOf(variables: (hosts: readonly string[]) => readonly NodeJS.ProcessEnv[]): Promise<string[]> {
  const network = await namespaces(3)
  const hosts = network.addresses.map(address => new URL(address).hostname)
  const all = variables(hosts).map((env, index) => new Instance(env, network.prefix(index + 1)))
  await allLinked(all)
  const addresses = await all[0]!.ask<string[]>('addresses')
  await Promise.all(all.map(each => each.kill()))
  return addresses.map(address => address.split(':')[0]!).sort()
}

prepareInside()
const members = await hostsOf(hosts => hosts.map(() => memberVariables(hosts.map(host => `${host}:2888`))))
const login = { VIVARIUM_SASL: 'operator:password' }
const clients = await hostsOf(([first]) => [
  { ...login, VIVARIUM_LISTEN: first, VIVARIUM_CLIENT_PORT: '2181' },
  { ...login, VIVARIUM_CONNECT: `${first}:2181` },
  { ...login, VIVARIUM_CONNECT: `${first}:2181` },
])
console.log(`= ${JSON.stringify({ members, clients })}`)
process.exit()
