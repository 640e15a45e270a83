/** The backups in the store: secrets, damage, trees that do not change, and trees that are too large. */
import { decodeRecord } from '../../../../../lib/fleet/store/record.ts'
import { hasCode } from '../../../../../lib/model/errors.ts'
import { storeKeysOf } from '../../../../../lib/platform/auth/store-keys.ts'
import { decrypt } from '../../../../../lib/store/object-cipher.ts'
import { type Instance, SECRET } from '../instance.ts'
import type { Story } from '../store-run.ts'
import { BACKUP_MS, type StoredFleet } from '../stored-fleet.ts'
import { RECORD } from '../virtual-store.ts'

const NEW_SECRET = 'the next secret of the simulated fleet'
const INDEX = 'backup'

const isPart = (name: string) => name.startsWith(`${INDEX}-`)
const partsWritten = ({ store }: StoredFleet) => store.written.filter(({ name }) => isPart(name))

/** Each of its starts for 10 s ends with this error, and changes neither the record nor a backup. */
async function isRefused(fleet: StoredFleet, instance: Instance, code: 'STORE_SECRET_WRONG' | 'STORE_DAMAGED') {
  const { written } = fleet.store
  const { length } = written
  await fleet.wait('A11', [instance], 10_000)
  const { errors } = instance
  const changed = written.slice(length).find(({ name }) => name === RECORD || name.startsWith(INDEX))
  fleet.check(
    'A11',
    (errors.length === 0 || !errors.every(error => hasCode(error, code))) && `it fails with ${errors[0]}`,
  )
  fleet.check('A11', changed && `it has written "${changed.name}"`)
  await instance.stop()
}

/** The objects that this secret alone opens, and those that it does not. */
function openedBy({ store }: StoredFleet, secret: string): Record<'opened' | 'closed', string[]> {
  const names = [...store.objects.keys()].filter(name => name === RECORD || name.startsWith(INDEX))
  const opens = (name: string) =>
    decrypt(name, store.objects.get(name)!.data, storeKeysOf([secret]), []).kind === 'intact'
  return { opened: names.filter(opens), closed: names.filter(name => !opens(name)) }
}

/** Starts one instance, and stops its application's writes. The reaper then deletes the container of a lock. */
async function beginIdle(fleet: StoredFleet): Promise<void> {
  await fleet.begin(1)
  fleet.application.isIdle = true
  await fleet.pass(130_000)
}

const secrets: Story[] = [
  {
    name: 'A11: a wrong secret gives its error, and no empty start',
    async play(fleet) {
      await fleet.stop(await fleet.begin(1))
      await isRefused(fleet, fleet.add(1, { storeSecret: NEW_SECRET })[0]!, 'STORE_SECRET_WRONG')
      await fleet.takeWrites('A11', fleet.add(1), 5000)
    },
  },
  {
    name: 'A11: a new secret encrypts the record and both backups again, and the old one then opens nothing',
    async play(fleet) {
      await fleet.begin(1)
      for (const storeSecret of [[SECRET, NEW_SECRET], [NEW_SECRET]]) {
        await fleet.stop(fleet.wanted)
        // No further upload replaces the former backup.
        await fleet.takeWrites('A11', fleet.add(1, { storeSecret, storeBackupMs: 600_000 }), 5000)
        await fleet.pass(2000)
        const { closed } = openedBy(fleet, NEW_SECRET)
        fleet.check('A11', closed.length > 0 && `the new secret does not open ${closed}`)
      }
      const { opened } = openedBy(fleet, SECRET)
      fleet.check('A11', opened.length > 0 && `the old secret opens ${opened}`)
    },
  },
]

function lacksStored({ store }: StoredFleet): boolean {
  const object = decrypt(RECORD, store.objects.get(RECORD)!.data, storeKeysOf([SECRET]), [])
  return object.kind === 'intact' && decodeRecord(object.data)!.losses?.at(-1)?.lacksStored === true
}

const damage: Story[] = [
  {
    name: 'A11: a damaged part of the latest backup gives its error, and a token restores the former backup',
    async play(fleet) {
      await fleet.stop(await fleet.begin(1))
      fleet.store.damage(partsWritten(fleet).at(-1)!.name)
      const [refused] = fleet.add(1)
      const stoppedAt = fleet.time.now()
      await isRefused(fleet, refused!, 'STORE_DAMAGED')
      fleet.writes.mayLoseFrom = stoppedAt - BACKUP_MS
      await fleet.takeWrites('A11', fleet.add(1, { recover: refused!.token }), 5000)
      fleet.check('A11', !lacksStored(fleet) && 'the record does not say that stored writes are lost')
    },
  },
  {
    name: 'A11: an empty start after a crash and a deleted backup is marked as a loss of stored writes',
    setting: { durable: false },
    async play(fleet) {
      await beginIdle(fleet)
      fleet.leader.kill()
      fleet.store.objects.delete(INDEX)
      const [waiting] = fleet.add(1)
      await fleet.wait('A11', [waiting!], 10_000)
      const { token } = waiting!
      await waiting!.stop()
      fleet.writes.mayLoseFrom = 0
      fleet.application.isIdle = false
      await fleet.takeWrites('A11', fleet.add(1, { recover: token }), 60_000)
      fleet.check('A11', !lacksStored(fleet) && 'the record does not say that stored writes are lost')
    },
  },
  {
    name: 'A11: a damaged index of the backups gives its error, and no empty start',
    async play(fleet) {
      await fleet.stop(await fleet.begin(1))
      fleet.store.damage(INDEX)
      await isRefused(fleet, fleet.add(1)[0]!, 'STORE_DAMAGED')
    },
  },
  {
    name: 'A11: a tree that does not change is not uploaded again',
    async play(fleet) {
      await beginIdle(fleet)
      const { length } = fleet.store.written
      await fleet.pass(400_000)
      fleet.check('A11', fleet.store.written.length > length && `"${fleet.store.written.at(-1)!.name}" is written`)
    },
  },
  ...(['index', 'part'] as const).map<Story>(what => ({
    name: `A11: the leader replaces a damaged ${what} of the backup of a tree that does not change`,
    async play(fleet) {
      await beginIdle(fleet)
      const parts = partsWritten(fleet)
      fleet.store.damage(what === 'index' ? INDEX : parts.at(-1)!.name)
      await fleet.pass(what === 'index' ? BACKUP_MS : 300_000 + BACKUP_MS)
      fleet.check('A11', partsWritten(fleet).length === parts.length && 'nothing is uploaded')
      fleet.leader.kill()
      fleet.application.isIdle = false
      await fleet.takeWrites('A11', fleet.add(1), 10_000)
    },
  })),
]

const large: Story = {
  name: 'A11: a large tree is split, and health() names it long before it is too large for the store',
  async play(fleet) {
    // A backup may take 64 objects.
    fleet.store.maxBytes = 4096
    const grow = async ({ machine }: Instance, path: string) => {
      const zk = await machine.client<Uint8Array>({ durable: false })
      await zk.create(path, fleet.random.bytes(150_000))
      fleet.writes.acknowledge(path, machine.host!.core)
    }
    const says = (text: RegExp) => () =>
      !fleet.leader.causes.some(({ code, message }) => code === 'backup-late' && text.test(message)) &&
      `health() does not say ${text}`
    const [first] = await fleet.begin(1)
    await grow(first!, '/half')
    await fleet.until('A11', says(/more than half/), 2 * BACKUP_MS)
    const metrics = await first!.machine.opened!.metrics({ format: 'prometheus' })
    const share = Number(/^vivarium_capacity_used_ratio\{kind="backup"\} (.*)/m.exec(metrics)?.[1])
    const isRight = Math.abs(share - 150_000 / (64 * 4096)) < 0.05
    fleet.check('A11', !isRight && `the metrics give ${share} as the used share of the backup`)
    await first!.stop()
    const [second] = await fleet.begin(1)
    await grow(second!, '/too-much')
    await fleet.reports('A11', second!, 'store-full', 2 * BACKUP_MS)
    const zk = await second!.machine.client({})
    await zk.delete('/too-much')
    await fleet.takeWrites('A11', [second!], 5000)
  },
}

export const backups = [...secrets, ...damage, large]
