/** A program of release 0.5 that implements its interfaces. It compiles with that release, so change nothing. */
import { type Client, durable, start } from 'vivarium'
import type { ScheduledJob } from 'vivarium/recipes'
import type { ProcessRegistry, Store } from 'vivarium/store'

const processes: ProcessRegistry = { register: async () => 'own', stateOf: async () => 'running' }

const store: Store = {
  maxBytes: 1_000_000,
  processes,
  read: async () => undefined,
  write: async (_name, _data, expected) => expected,
  delete: async () => undefined,
  close: async () => undefined,
}

export const open = () => start({ peer: { store } })

export const job: ScheduledJob = async () => undefined

/** `Parameters` and `ReturnType` see only the last overload of a function. */
export const limits: Parameters<typeof durable>[1] = { timeout: 1000 }
export const confirm = (zk: Client): Promise<void> => durable(zk, limits)
export const confirmLater = (opening: Promise<Client>): Promise<void> => opening.then(durable)
