/**
 * The addresses of all peers behind a name: its A and AAAA records with one port, or its SRV records.
 * Priority and weight of SRV records are ignored, because every peer is contacted.
 */
import { type NameService, resolveHost, searchDns } from './resolve-host.ts'
import { formatTcpAddress, isHostName } from './tcp-address.ts'

/**
 * @example await resolveSeeds({ name: 'peers', port: 2888 }, signal) // ['tcp://10.0.0.1:2888', 'tcp://10.0.0.2:2888']
 * @throws TRANSPORT_FAILED, ABORTED
 */
export async function resolveSeeds(
  { name, port }: { readonly name: string; readonly port: number | undefined },
  signal: AbortSignal,
  service: NameService = {},
): Promise<readonly string[]> {
  if (port !== undefined) return (await resolveHost(name, signal, service)).map(ip => formatTcpAddress(ip, port))
  const records = await searchDns(name, signal, service, (resolver, fullName) => [resolver.resolveSrv(fullName)])
  return records.filter(record => isHostName(record.name)).map(record => formatTcpAddress(record.name, record.port))
}
