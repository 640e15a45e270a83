/** A program of release 0.7 that implements its interfaces. It compiles with that release, so change nothing. */
import { type Client, type Codec, cbor, durable, start } from 'vivarium'
import type { ScheduledJob } from 'vivarium/recipes'
import type { Store } from 'vivarium/store'

const store: Store = {
  maxBytes: 1_000_000,
  processes: { register: async () => 'own', stateOf: async () => 'running', nodeOf: async () => undefined },
  read: async () => undefined,
  write: async (_name, _data, expected) => expected,
  delete: async () => undefined,
  close: async () => undefined,
}

export const open = () => start({ peer: { store } })

export const job: ScheduledJob = async () => undefined

export const lengths: Codec<number> = {
  name: 'lengths',
  encode: length => new Uint8Array(length),
  decode: bytes => bytes.length,
}

export const raise = (zk: Client<number>) => durable(zk, () => zk.update('/count', (count = 0) => count + 1))

export const keep = (zk: Client) => zk.withCodec(cbor).set('/stock', new Map([['counted', new Date()]]))

export function observe(zk: Client<number>, show: (value: unknown) => void): void {
  zk.data$('/count', { onInvalid: 'report' }).subscribe(({ value, invalid, stale }) => show([value, invalid, stale]))
  zk.subtree$('/counts', { onInvalid: 'report' }).subscribe(({ znodes }) => show(znodes.size))
}
