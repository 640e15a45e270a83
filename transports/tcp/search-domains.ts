/**
 * The full names of a host name, by the rules of resolv.conf(5). In a pod, `zoo-1` is
 * `zoo-1.default.svc.cluster.local`.
 *
 * Known limit: the variables LOCALDOMAIN and RES_OPTIONS, which can replace parts of that file, are not read.
 */

/** The limit of glibc. */
const NDOTS_MAX = 15

/**
 * The names to query, in this order, until one has an address.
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
