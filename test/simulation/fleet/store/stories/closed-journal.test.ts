/** A leader that closes its own journal, for lack of room or after a change of the secrets. */
import { expect } from 'chai'
import { storeKeysOf } from '../../../../../lib/platform/auth/store-keys.ts'
import { inPlaceKey } from '../../../../../lib/store/object-cipher.ts'
import { VirtualTransport } from '../../../../../lib/testing/virtual/virtual-transport.ts'
import { backupsNow } from '../checkers/backups-now.ts'
import { SECRET } from '../instance.ts'
import { type Story, storeRun } from '../store-run.ts'
import { BACKUP_MS, type StoredFleet } from '../stored-fleet.ts'
import { keepWriting } from './journal.ts'

const NEW_SECRET = 'the next secret of the simulated fleet'

async function holds(name: string, play: Story['play'], prepare = () => () => {}): Promise<void> {
  const { violation } = await storeRun({ name, setting: { hasJournal: true, storeMs: 2 }, play, prepare }, 1)
  expect(violation?.message ?? '').to.equal('')
}

async function hasJournal(fleet: StoredFleet): Promise<boolean> {
  const backups = backupsNow(fleet)
  await backups.uploaded(new AbortController().signal)
  return backups.journal.id !== undefined
}

describe('a journal that its leader closes', function () {
  this.timeout(60_000)

  it('A20: stays in the index until an upload has its frames', () =>
    holds('A20: a closed journal', async fleet => {
      await fleet.begin(1)
      fleet.application.isIdle = true
      const stopWriting = keepWriting(fleet, fleet.wanted)
      await fleet.pass(100)
      fleet.check('A20', !(await hasJournal(fleet)) && 'there is no journal')

      // The journal confirms writes while an upload is in flight, and is closed right after that upload.
      let isUploading = false
      fleet.failStore(({ kind, name }) => {
        if (kind !== 'write' || name !== 'backup' || isUploading) return undefined
        isUploading = true
        return { effectMs: 800, answerMs: 801 }
      })
      await fleet.until('A20', () => !isUploading && 'no upload begins', 2 * BACKUP_MS)
      await fleet.pass(100)
      stopWriting()
      fleet.store.freeBytes = 0
      for (let ms = 0; await hasJournal(fleet); ms += 5) {
        fleet.check('A20', ms > 3 * BACKUP_MS && 'the journal stays')
        await fleet.pass(5)
      }

      fleet.leader.kill()
      fleet.store.forgetCallsInFlight()
      fleet.heal()
      fleet.application.isIdle = false
      await fleet.takeWrites('A20', fleet.add(1), 10_000)
    }))

  it('A11: gives way to one that a withdrawn secret does not open, and that the new one restores', async () => {
    let secrets = [SECRET]
    // As a transport that follows a secret file.
    const prepare = () => {
      Object.assign(VirtualTransport.prototype, { storeKeys: () => storeKeysOf(secrets) })
      return () => Reflect.deleteProperty(VirtualTransport.prototype, 'storeKeys')
    }
    const play = async (fleet: StoredFleet) => {
      await fleet.begin(1, { storeSecret: undefined })
      const openedBy = (secret: string) =>
        [...fleet.store.objects.values()].filter(
          ({ data }) => data.length > fleet.store.maxBytes / 2 && inPlaceKey(Buffer.from(data), storeKeysOf([secret])),
        ).length
      await fleet.pass(BACKUP_MS)
      fleet.check('A11', openedBy(SECRET) !== 1 && 'there is no journal')
      for (secrets of [[SECRET, NEW_SECRET], [NEW_SECRET]]) await fleet.pass(3 * BACKUP_MS)
      fleet.check('A11', openedBy(SECRET) > 0 && 'the old secret opens a journal')
      fleet.check('A11', openedBy(NEW_SECRET) !== 1 && 'the new secret opens no journal')

      await fleet.takeWrites('A11', fleet.wanted, 1000)
      fleet.leader.kill()
      await fleet.takeWrites('A11', fleet.add(1, { storeSecret: NEW_SECRET }), 10_000)
    }
    await holds('A11: a journal with a new secret', play, prepare)
  })
})
