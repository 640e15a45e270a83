/** The backups of a fleet, for a check that must not change the run. */
import { storeKeysOf } from '../../../../../lib/platform/auth/store-keys.ts'
import { EncryptedStore } from '../../../../../lib/store/encrypted-store.ts'
import { StoredBackups } from '../../../../../lib/store/stored-backups.ts'
import { VirtualClock } from '../../../../support/virtual-clock.ts'
import { SECRET } from '../instance.ts'
import type { StoredFleet } from '../stored-fleet.ts'

/** Reads the store as it is now, in no time. */
export function backupsNow(fleet: StoredFleet): StoredBackups {
  const [objects, clock] = [new Map(fleet.store.objects), new VirtualClock()]
  const store = { ...fleet.store.adapter(fleet.leader.machine), read: async (name: string) => objects.get(name) }
  return new StoredBackups(new EncryptedStore(store, { secrets: () => storeKeysOf([SECRET]), clock }), clock)
}
