// A store of one's own in etcd, by its JSON gateway. A quorum has each write, so no failover takes it back in time.
// Each write leaves a revision, so run etcd with --auto-compaction-retention.
import type { Store } from 'vivarium/store'

interface Answer {
  readonly header: { readonly revision: string }
  readonly kvs?: readonly { readonly value?: string; readonly mod_revision: string }[]
  readonly succeeded?: boolean
}

const base64 = (data: string | Uint8Array) => Buffer.from(data).toString('base64')

/** @param endpoint such as `http://etcd:2379` */
export function etcdStore(endpoint: string, fleet: string): Store {
  const keyOf = (name: string) => base64(`vivarium/${fleet}/${name}`)
  const call = async (method: string, request: object, signal: AbortSignal): Promise<Answer> => {
    const response = await fetch(`${endpoint}/v3/kv/${method}`, {
      method: 'POST',
      body: JSON.stringify(request),
      signal,
    })
    if (!response.ok) throw new Error(`etcd has answered ${response.status}: ${await response.text()}`)
    return (await response.json()) as Answer
  }
  return {
    maxBytes: 1024 * 1024,
    async read(name, signal) {
      const [found] = (await call('range', { key: keyOf(name) }, signal)).kvs ?? []
      return found && { data: Buffer.from(found.value ?? '', 'base64'), version: found.mod_revision }
    },
    async write(name, data, expected, signal) {
      const key = keyOf(name)
      // A key that does not exist has the revision 0.
      const compare = [{ key, target: 'MOD', result: 'EQUAL', mod_revision: expected ?? '0' }]
      const success = [{ request_put: { key, value: base64(data) } }]
      const { succeeded, header } = await call('txn', { compare, success }, signal)
      return succeeded ? header.revision : undefined
    },
    async hasObject(name, signal) {
      return (await call('range', { key: keyOf(name), keys_only: true }, signal)).kvs !== undefined
    },
    async delete(name, signal) {
      await call('deleterange', { key: keyOf(name) }, signal)
    },
  }
}
