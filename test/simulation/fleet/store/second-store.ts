import type { VirtualPeer } from '../../../../lib/testing/virtual/virtual-peer.ts'
import { addressOf } from '../../../../lib/testing/virtual/virtual-transport.ts'
import type { Instance } from './instance.ts'
import type { StoredFleet } from './stored-fleet.ts'

/** Of its objects, among those of the first store. */
export const PREFIX = 'second/'

/** A second store under the same URL. Like a copied directory, it says that the processes of the first have ended. */
export class SecondStore {
  readonly users = new Set<VirtualPeer>()
  readonly #fleet: StoredFleet

  constructor(fleet: StoredFleet) {
    this.#fleet = fleet
    const adapter = fleet.store.adapter.bind(fleet.store)
    const owners = new Map<string, VirtualPeer>()
    fleet.store.adapter = (machine, ...rest) => {
      const inner = adapter(machine, ...rest)
      const at = (name: string) => (this.users.has(machine) ? PREFIX + name : name)
      const isCopiedLock = (id: string) => this.users.has(machine) && !this.users.has(owners.get(id)!)
      return {
        ...inner,
        read: (name, signal) => inner.read(at(name), signal),
        write: (name, ...more) => inner.write(at(name), ...more),
        delete: (name, signal) => inner.delete(at(name), signal),
        hasObject: (name, signal) => inner.hasObject!(at(name), signal),
        processes: {
          async register(signal) {
            const id = await inner.processes!.register(signal)
            owners.set(id, machine)
            return id
          },
          stateOf: async (id, signal) => (isCopiedLock(id) ? 'ended' : inner.processes!.stateOf(id, signal)),
        },
      }
    }
  }

  copy(): void {
    const { objects } = this.#fleet.store
    for (const [name, object] of [...objects]) if (!name.startsWith(PREFIX)) objects.set(PREFIX + name, object)
  }

  keepCopying(): void {
    this.copy()
    this.#fleet.time.after(300, () => this.keepCopying())
  }

  add(options: Instance['options'] = {}): Instance {
    const [instance] = this.#fleet.add(1, options)
    this.users.add(instance!.machine)
    return instance!
  }
}

export const joinOf = (fleet: StoredFleet) => ({ join: () => fleet.wanted.map(({ machine }) => addressOf(machine.id)) })
