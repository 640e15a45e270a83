/** The backups of a fleet, for a check that must not change the run. */
import { storeKeysOf } from '../../../../../lib/platform/auth/store-keys.ts'
import { EncryptedStore } from '../../../../../lib/store/encrypted-store.ts'
import type { NameRange } from '../../../../../lib/store/store.ts'
import { StoredBackups } from '../../../../../lib/store/stored-backups.ts'
import { VirtualClock } from '../../../../support/virtual-clock.ts'
import { SECRET } from '../instance.ts'
import type { StoredFleet } from '../stored-fleet.ts'
import { rowsIn } from '../virtual-store.ts'

/** Reads the store as it is now, in no time. */
export function backupsNow(fleet: Pick<StoredFleet, 'store' | 'leader'>): StoredBackups {
  const [objects, clock] = [new Map(fleet.store.objects), new VirtualClock()]
  const adapter = fleet.store.adapter(fleet.leader.machine)
  const rows = adapter.traits?.rows && {
    ...adapter.traits.rows,
    read: async (name: string, range: NameRange) => ({ object: objects.get(name), rows: rowsIn(objects, range) }),
  }
  const store = { ...adapter, read: async (name: string) => objects.get(name), traits: { ...adapter.traits, rows } }
  return new StoredBackups(new EncryptedStore(store, { secrets: () => storeKeysOf([SECRET]), clock }), clock)
}
