/** A client that ACLs apply to, over any channel. */
import { type Client, text } from '../../../lib/index.ts'
import type { Bench } from './bench.ts'
import { expected } from './differences.ts'

export function unprivilegedAt(bench: Bench, id: number): Promise<Client<string>> {
  const identities = expected('identity', bench) === 'super' ? { identities: [] } : {}
  return bench.client(id, { codec: text, onExpiry: 'renew', ...identities })
}
