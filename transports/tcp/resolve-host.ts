/**
 * Resolves a host name: literals and `localhost`, then the hosts file, then DNS with the search domains of resolv.conf.
 *
 * - Each dial resolves again, because pods move.
 * - `getaddrinfo` is not used. It would compete with the log's fsyncs for the four threads of libuv's pool.
 * - The two files are small and are read synchronously, for the same reason.
 */
import { promises as dns } from 'node:dns'
import { readFileSync } from 'node:fs'
import { isIP } from 'node:net'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { DNS_TRY_MS } from '../../lib/model/timing.ts'
import { transportError } from '../../lib/platform/transport/transport-errors.ts'

const { SystemRoot = 'C:\\Windows' } = process.env
const HOSTS_FILE = process.platform === 'win32' ? join(SystemRoot, 'System32', 'drivers', 'etc', 'hosts') : '/etc/hosts'
const RESOLV_CONF = '/etc/resolv.conf'
/** These errors mean that no name server answers, so trying the next name is pointless. */
const SILENT = [dns.TIMEOUT, dns.CONNREFUSED]

/** Replaces the system's configuration for DNS. */
export interface NameService {
  /** `ip:port` of each name server. */
  readonly servers?: readonly string[]
  /** The text of resolv.conf, for its search domains. */
  readonly resolvConf?: string
}

/**
 * At least one address, IPv4 first.
 *
 * @example await resolveHost('zoo-1.example', signal) // ['10.0.0.1', '2001:db8::1']
 * @throws TRANSPORT_FAILED, ABORTED
 */
export async function resolveHost(
  host: string,
  signal?: AbortSignal,
  service: NameService = {},
): Promise<readonly string[]> {
  if (isIP(host) !== 0) return [host]
  const name = host.toLowerCase()
  if (name === 'localhost') return ['127.0.0.1', '::1']
  const known = findInHosts(readText(HOSTS_FILE), name)
  if (known.length > 0) return known
  return searchDns(host, signal, service, (resolver, name) => [resolver.resolve4(name), resolver.resolve6(name)])
}

/** The records of the first full name of `host` that has any. Throws TRANSPORT_FAILED or ABORTED. */
export async function searchDns<T>(
  host: string,
  signal: AbortSignal | undefined,
  { servers, resolvConf = readText(RESOLV_CONF) }: NameService,
  query: (resolver: dns.Resolver, fullName: string) => Promise<T[]>[],
): Promise<readonly T[]> {
  const resolver = new dns.Resolver({ timeout: DNS_TRY_MS, tries: 2 })
  if (servers !== undefined) resolver.setServers(servers)
  const cancel = () => resolver.cancel()
  const names = fullNames(host.toLowerCase(), resolvConf, hostname())
  let cause: unknown
  signal?.addEventListener('abort', cancel)
  try {
    for (const fullName of names) {
      if (signal?.aborted) break
      const answers = await Promise.allSettled(query(resolver, fullName))
      const found = answers.flatMap(answer => (answer.status === 'fulfilled' ? answer.value : []))
      if (found.length > 0 && !signal?.aborted) return found
      const failures = answers.flatMap(answer => (answer.status === 'rejected' ? [answer.reason] : []))
      cause = failures[0]
      if (failures.every(({ code }) => SILENT.includes(code))) break
    }
  } finally {
    signal?.removeEventListener('abort', cancel)
  }
  if (signal?.aborted) throw transportError('ABORTED', `resolving ${host} was aborted`)
  const asked = names.length === 1 ? '' : ` (asked for ${names.join(', ')})`
  throw transportError('TRANSPORT_FAILED', `${host} has no address${asked}`, { cause })
}

/** The addresses that the text of a hosts file gives a (lower case) name, IPv4 first. */
export function findInHosts(text: string, name: string): readonly string[] {
  const found: string[] = []
  for (const line of text.split('\n')) {
    const [address, ...names] = line.split('#', 1)[0]!.trim().split(/\s+/)
    if (address === undefined || isIP(address) === 0) continue
    if (names.some(each => each.toLowerCase() === name)) found.push(address)
  }
  return found.sort((a, b) => isIP(a) - isIP(b))
}

/** Empty if the file does not exist or cannot be read. */
function readText(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}

/** The limit of glibc. */
const NDOTS_MAX = 15

/**
 * The names to query in this order, by the rules of resolv.conf(5). LOCALDOMAIN and RES_OPTIONS are not read.
 *
 * @example fullNames('zoo-1', 'search a.example b.example', '') // ['zoo-1.a.example', 'zoo-1.b.example', 'zoo-1']
 * @param resolvConf the text of resolv.conf. The last `search` or `domain` counts.
 * @param hostname the name of this machine. Without `search` and `domain`, its domain is searched.
 */
export function fullNames(name: string, resolvConf: string, hostname: string): readonly string[] {
  if (name.endsWith('.')) return [name.slice(0, -1)]
  let domains = [hostname.split('.').slice(1).join('.')]
  let ndots = 1
  for (const line of resolvConf.split('\n')) {
    const [keyword, ...values] = line.trim().split(/\s+/)
    if (keyword === 'search') domains = values
    else if (keyword === 'domain') domains = values.slice(0, 1)
    else if (keyword === 'options') ndots = ndotsOf(values) ?? ndots
  }
  const searched = domains
    .map(domain => domain.toLowerCase().replace(/\.$/, ''))
    .filter(domain => domain !== '')
    .map(domain => `${name}.${domain}`)
  const dots = name.split('.').length - 1
  return dots >= ndots ? [name, ...searched] : [...searched, name]
}

function ndotsOf(options: readonly string[]): number | undefined {
  const found = options.map(option => /^ndots:(\d+)$/.exec(option)?.[1]).findLast(digits => digits !== undefined)
  return found === undefined ? undefined : Math.min(Number(found), NDOTS_MAX)
}
