/** The index of a store whose leader has crashed while it wrote a base. Never change these bytes. */
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { systemClock } from '../../../../lib/platform/clock.ts'
import { BackupObjects } from '../../../../lib/store/backup-objects.ts'
import { EncryptedStore } from '../../../../lib/store/encrypted-store.ts'
import { openStore } from '../../../../lib/store/open-store.ts'
import { testFolder } from '../../../support/temporary-folders.ts'

/** {"nextId":7,"garbage":[{"id":6,"parts":1,"mayHaveMore":true,"isReserved":true,"dueAt":23}]} */
const INDEX =
  'eJw1yKsKgEAQBdB/uXmLCgrTbBosVjGM7GUx+GB2FUX8d5Mnngcrr9R6SOUQ1CYNhAwPZg8pHXa1FCGZw6J3oye7zQhJdtBhjj0j7aT/xx+sEyQv3vH9AE7aHhM='

describe('a golden index with a reserved base', () => {
  it('loses the reservation at the first write of another leader, which may then delete its parts', async () => {
    const [clock, { signal }] = [systemClock(), new AbortController()]
    const secrets = () => [Buffer.from('the secret of this test')]
    const store = new EncryptedStore(await openStore(pathToFileURL(testFolder()).href), { secrets, clock })
    await store.write('backup', Buffer.from(INDEX, 'base64'), undefined, signal)
    const objects = new BackupObjects(store, clock, {})
    await objects.update(index => ({ ...index }), signal)
    const parts = { id: 6, parts: 1, mayHaveMore: true }
    expect((await objects.read(signal))!.index.garbage).to.deep.equal([parts, { ...parts, dueAt: 23 }])
  })
})
