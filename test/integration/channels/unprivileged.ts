/** A client that ACLs apply to, over any channel. */
import { type Client, text } from '../../../lib/index.js'
import type { Bench } from './bench.js'
import { expected } from './differences.js'

export function unprivilegedAt(bench: Bench, id: number): Promise<Client<string>> {
  const identities = expected('identity', bench) === 'super' ? { identities: [] } : {}
  return bench.client(id, { codec: text, onExpiry: 'renew', ...identities })
}
