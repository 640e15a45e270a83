/** The backups of a fleet, for a check that must not change the run. */
import { storeKeysOf } from '../../../../../lib/platform/auth/store-keys.js'
import { EncryptedStore } from '../../../../../lib/store/encrypted-store.js'
import { StoredBackups } from '../../../../../lib/store/stored-backups.js'
import { VirtualClock } from '../../../../support/virtual-clock.js'
import { SECRET } from '../instance.js'
import type { StoredFleet } from '../stored-fleet.js'

/** Reads the store as it is now, in no time. */
export function backupsNow(fleet: StoredFleet): StoredBackups {
  const [objects, clock] = [new Map(fleet.store.objects), new VirtualClock()]
  const store = { ...fleet.store.adapter(fleet.leader.machine), read: async (name: string) => objects.get(name) }
  return new StoredBackups(new EncryptedStore(store, { secrets: () => storeKeysOf([SECRET]), clock }), clock)
}
